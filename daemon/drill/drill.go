package drill

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/maintenance"
	"github.com/honeyant/honeyant/storage/objects"
)

// Chunks reads from the stores; replica.Client implements it.
type Chunks interface {
	Stat(context.Context, honeyant.StoreID, honeyant.ChunkID, honeyant.Generation) (chunk.Info, error)
	Verify(context.Context, honeyant.StoreID, honeyant.ChunkID, honeyant.Generation) (honeyant.ChunkSum, error)
	Read(ctx context.Context, ref honeyant.ChunkRef, p []byte, off uint32) error
	CheckObject(context.Context, honeyant.ChunkID, honeyant.Replica) error
}

// Buckets opens buckets; buckets.Table implements it.
type Buckets interface {
	Open(context.Context, honeyant.StoreID) (*objects.Store, error)
	Rehearse(ctx context.Context, leader meta.Doer, id honeyant.StoreID, want *backup.Kept, read func(*backup.Found) error) error
}

// Options are what a Drill works on.
type Options struct {
	Leader  meta.Doer // this node's own
	Applied meta.Doer // this node's state, without a quorum
	View    func() kv.Reader
	Map     func() *honeyant.Map // nil unless this node leads
	Backups func() (*backup.Maker, bool)
	Jobs    func() (*maintenance.Service, bool)
	Chunks  Chunks
	Buckets Buckets
	// Unpack makes a database of some records. Closing it deletes it.
	Unpack func(records func(put func(key, value []byte) error) error) (kv.DB, error)
	Log    *slog.Logger
}

// Drill runs one check at a time. It is safe for concurrent use.
type Drill struct {
	o    Options
	turn syncx.Turn

	mu    sync.Mutex // guards the fields below
	asked int        // checks that people wait for
	yield func()     // ends the job's check
}

// New returns a Drill.
func New(o Options) *Drill { return &Drill{o: o, turn: syncx.New(1), yield: func() {}} }

// Verify checks all sources now. It takes the place of the job's check, which may be slow or
// paused.
func (d *Drill) Verify(ctx context.Context, req api.VerifyRequest) (api.VerifyReport, error) {
	d.ask(1)
	defer d.ask(-1)
	job.Tell(ctx, "waiting for another check", 0, 0)
	return d.run(ctx, req, nil)
}

func (d *Drill) ask(more int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.asked += more
	d.yield()
}

// run checks all sources, and records the outcome. pace is nil if a person waits.
func (d *Drill) run(ctx context.Context, req api.VerifyRequest, pace *worker.Pace) (api.VerifyReport, error) {
	report := api.VerifyReport{State: api.VerifyOK, All: req.All}
	if err := d.turn.Take(ctx); err != nil {
		return report, err
	}
	defer d.turn.Give()
	all, err := d.sources(ctx)
	if err != nil {
		return report, err
	}
	for _, s := range all {
		c := &check{Options: &d.o, source: s, all: req.All, pace: pace, room: answerBytes / len(all)}
		if err := c.run(ctx); err != nil {
			return report, err
		}
		if jobs, ok := d.o.Jobs(); ok && s.place.Bucket != 0 && c.report.State == api.VerifyFailed {
			defer jobs.Audit(s.place.Bucket) // or status would go on counting what is missing
		}
		report.Sources, report.State = append(report.Sources, c.report), worse(report.State, c.report.State)
	}
	report.At = time.Now().UTC().Truncate(time.Second)
	return report, d.remember(ctx, &report)
}

func worse(a, b string) string {
	if a == api.VerifyFailed || b == api.VerifyOK {
		return a
	}
	return b
}

var errNotLeader = honeyant.E("drill.Verify", honeyant.NotLeader, "", nil)
