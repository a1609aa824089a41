package buckets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
	"github.com/honeyant/honeyant/storage/bucket"
)

const (
	ledgerSetting = "buckets.usage"
	monthFormat   = "2006-01"
	maxProblems   = 8 // nodes for each bucket; keeps the ledger within a setting's size

	reportEvery   = 10 * time.Second
	reportTimeout = 3 * time.Second
	probeTimeout  = 15 * time.Second
	maxProbePause = 2 * time.Minute
)

// Accounts is what the nodes have reported about each bucket.
type Accounts map[honeyant.StoreID]Account

// Account is the ledger's entry for one bucket.
type Account struct {
	Month    string                     `json:"month"`
	Usage    bucket.Usage               `json:"usage"`
	Problems map[honeyant.NodeID]string `json:"problems,omitempty"`
	CanRead  map[honeyant.NodeID]bool   `json:"can_read,omitempty"` // the problem concerns only writes; from level 9 on
	Pace     pace                       `json:"pace,omitzero"`
	Uploaded int64                      `json:"uploaded,omitempty"` // bytes of all months
}

// LoadLedger reads the ledger.
func LoadLedger(ctx context.Context, d meta.Doer) (Accounts, error) {
	return setting.LoadJSON[Accounts](ctx, d, ledgerSetting)
}

// Current returns a bucket's account for this month, with the problems of nodes that are up.
func (l Accounts) Current(m *honeyant.Map, id honeyant.StoreID) Account {
	return l.at(m, id, time.Now())
}

func (l Accounts) at(m *honeyant.Map, id honeyant.StoreID, now time.Time) Account {
	a := l[id]
	if month := now.UTC().Format(monthFormat); month > a.Month {
		a.Month, a.Usage = month, bucket.Usage{}
	}
	a.Problems, a.CanRead = map[honeyant.NodeID]string{}, map[honeyant.NodeID]bool{}
	for node, problem := range l[id].Problems {
		if n, _ := m.Node(node); n.State == honeyant.NodeUp {
			a.setProblem(node, problem, l[id].CanRead[node])
		}
	}
	return a
}

func (a *Account) setProblem(node honeyant.NodeID, problem string, canRead bool) {
	delete(a.Problems, node)
	delete(a.CanRead, node)
	if problem == "" || len(a.Problems) >= maxProblems {
		return
	}
	a.Problems[node] = problem
	if canRead {
		a.CanRead[node] = true
	}
}

// Run reports usage and probes failed buckets until ctx ends. An idle node sends nothing.
func (t *Table) Run(ctx context.Context) {
	for wait.For(ctx, reportEvery) == nil {
		err := t.reportReads(ctx)
		if honeyant.IsClient(t.o.Map(), t.o.Self) {
			continue // other nodes reach the buckets for it
		}
		for _, id := range t.o.Map().Buckets() {
			t.probe(ctx, t.entry(id))
			err = errors.Join(err, t.report(ctx, t.entry(id)))
		}
		if err != nil {
			t.o.Log.Debug("cannot report the use of buckets", "error", err)
		}
	}
	for _, e := range t.entries.Range {
		if conn := e.(*entry).conn.Load(); conn != nil {
			conn.close()
		}
	}
}

// probe clears a bucket's failure once it works again.
func (t *Table) probe(ctx context.Context, e *entry) {
	if e.failure.Load() == nil && e.disowned.Load() == nil {
		e.backoff, e.nextProbe = 0, time.Time{}
		return
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	old := e.conn.Load()
	conn, err := t.connect(ctx, e)
	if err != nil || old == conn && time.Now().Before(e.nextProbe) {
		return
	}
	e.nextProbe, e.backoff = time.Now().Add(e.backoff), wait.Next(e.backoff+reportEvery/2, 0, maxProbePause) // 0, 10, 30, 70 s
	if e.failure.Load() == nil {
		_ = t.Owned(ctx, e.id) // it records its finding
	} else if conn.probe(ctx, t.o.Self) == nil {
		e.failure.Store(nil)
		t.o.Log.Info("a bucket works again", "bucket", conn.config.Name)
	}
}

func (c *connection) probe(ctx context.Context, self honeyant.NodeID) error {
	if c.config.readOnly() == nil {
		return c.client.Probe(ctx, "probe-"+self.String())
	}
	_, err := readMarker(ctx, c.client)
	if errors.Is(err, honeyant.NotExist) && len(c.config.Gaps) > 0 {
		return nil // the server has answered; it dates the marker later than the restored time
	}
	return err
}

// Problem returns what this node has found wrong with a bucket, or nothing.
func (t *Table) Problem(id honeyant.StoreID) string {
	e := t.entry(id)
	if err := cmp.Or(e.failure.Load(), e.disowned.Load()); err != nil {
		return fmt.Sprintf("%.300s", honeyant.Plain(*err))
	}
	return ""
}

// report adds this node's usage and problem to the ledger, and picks up changed settings.
func (t *Table) report(ctx context.Context, e *entry) error {
	usage, problem := e.meter.Take(), t.Problem(e.id)
	canRead := wire.LevelOf(t.o.Map()) >= feature.TypedCauses && e.canRead()
	state := fmt.Sprint(problem, canRead)
	if usage == (bucket.Usage{}) && e.reported != nil && *e.reported == state {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	err := setting.UpdateJSON(ctx, t.o.Meta, ledgerSetting, func(l *Accounts) {
		a := l.at(t.o.Map(), e.id, t.now(e.id))
		if now := t.Clock(e.id); !now.IsZero() { // a wrong clock's month would never end
			a.Month = min(a.Month, now.Add(clockSlack).Format(monthFormat))
		}
		a.Usage = a.Usage.Plus(usage)
		a.Pace = a.Pace.plus(usage)
		a.Uploaded += usage.Uploaded
		a.setProblem(t.o.Self, problem, canRead)
		if *l == nil {
			*l = Accounts{}
		}
		(*l)[e.id] = a
	})
	if err != nil {
		e.meter.Add(usage)
		return err
	}
	if e.reported = &state; e.conn.Load() == nil {
		return nil
	}
	_, err = t.connect(ctx, e)
	return err
}
