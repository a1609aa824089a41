// The metadata cannot tell what a bucket bills: most of that may be versions that the colony has
// deleted. So the leader lists the bucket, and notes each hour how much was uploaded. The job only
// reads there, and nothing that protects data depends on it.

package buckets

import (
	"context"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/storage/bucket"
)

// listingRetry keeps a listing that fails near its end from costing much.
const listingRetry = time.Hour

// accountant is the leader's job. All but its searches is in the metadata.
type accountant struct {
	t     *Table
	state kv.Reader
	books map[honeyant.StoreID]*pendingBill
}

// pendingBill is what this leader has under way for one bucket.
type pendingBill struct {
	tried    time.Time // when the last listing began
	searched time.Time // when the last search did
	search   *churnSearch
}

// BillJob returns the job that counts what the buckets hold. state is the leader's applied one.
func (t *Table) BillJob(state kv.Reader) worker.Job {
	a := &accountant{t, state, map[honeyant.StoreID]*pendingBill{}}
	return worker.Job{Name: "bill", Every: time.Minute, Delay: 10 * time.Second, Pace: 1, Backoff: time.Minute, MaxBackoff: 10 * time.Minute, Run: a.step}
}

func (a *accountant) step(ctx context.Context, p *worker.Pace) (more bool, last error) {
	m := a.t.o.Map()
	if m == nil {
		return false, nil
	}
	for _, id := range m.Buckets() {
		if a.books[id] == nil {
			a.books[id] = &pendingBill{}
		}
		if a.t.Failure(id) == nil { // or status tells of it
			last = errors.Join(last, a.visit(ctx, p, m, id))
		}
	}
	return false, last
}

func (a *accountant) visit(ctx context.Context, p *worker.Pace, m *honeyant.Map, id honeyant.StoreID) error {
	conn, err := a.t.connect(ctx, a.t.entry(id))
	if err != nil {
		return err
	}
	if _, err := conn.client.Now(ctx); err != nil {
		return err
	}
	ledger, err := LoadLedger(ctx, a.t.o.Meta)
	if err != nil {
		return err
	}
	now, terms := a.t.mark(m, ledger, id), conn.config.terms()
	var r SizeRecord
	err = UpdateSize(ctx, a.t.o.Meta, id, func(stored *SizeRecord) {
		stored.Note(now, terms)
		r = *stored
	})
	if err != nil {
		return err
	}
	if b := a.books[id]; r.ListingDue(now) && time.Since(b.tried) >= listingRetry {
		b.tried = time.Now()
		found, err := list(ctx, conn.client, now, r.BilledFrom(now, terms).At)
		if err != nil {
			return err
		}
		return UpdateSize(ctx, a.t.o.Meta, id, func(r *SizeRecord) { r.Listing = found })
	}
	return a.findChurn(ctx, p, id, r.Estimate(now, terms).ReplacedPerDay)
}

// findChurn looks once a day for the directory in which much data is replaced.
func (a *accountant) findChurn(ctx context.Context, p *worker.Pace, id honeyant.StoreID, perDay int64) (err error) {
	b := a.books[id]
	if perDay < notableChurn {
		b.search, b.searched = nil, time.Time{}
		return nil
	}
	if b.search == nil {
		if time.Since(b.searched) >= day {
			b.searched = time.Now()
			b.search, err = beginChurnSearch(ctx, a.state, id, p.Wait)
		}
		return err
	}
	found, done, err := b.search.Look(ctx, a.t.o.Meta, perDay)
	if !done {
		return err
	}
	b.search = nil
	if found.Path != "" {
		found.Found = a.t.now(id)
	}
	return UpdateSize(ctx, a.t.o.Meta, id, func(r *SizeRecord) { r.Churn = found })
}

// census adds up the colony's objects in a listing.
type census struct {
	SizeListing
	old time.Time // see Listing.Old
}

// list counts all versions, also those in gaps. If the server tells none, it counts what it shows.
func list(ctx context.Context, client *bucket.Client, now SizeSample, old time.Time) (SizeListing, error) {
	c := census{SizeListing{SizeSample: now}, old}
	err := c.versions(ctx, client)
	if c.Entries == 0 && (errors.Is(err, honeyant.Unsupported) || errors.Is(err, honeyant.Permission) || errors.Is(err, honeyant.Invalid)) {
		c.Blind = errors.Is(err, honeyant.Permission)
		err = c.objects(ctx, client)
	}
	return c.SizeListing, err
}

func (c *census) versions(ctx context.Context, client *bucket.Client) error {
	for h, err := range client.Histories(ctx, "", "") {
		if err != nil {
			return err
		}
		c.add(h)
	}
	return nil
}

func (c *census) objects(ctx context.Context, client *bucket.Client) error {
	for q := (bucket.Query{}); ; {
		page, err := client.List(ctx, q)
		for _, o := range page.Objects {
			c.add(bucket.History{{Object: o}})
		}
		q.Token = page.Next
		if err != nil || q.Token == "" {
			return err
		}
	}
}

func (c *census) add(h bucket.History) {
	c.Entries += int64(len(h))
	if !ownKey(h[0].Key) {
		return
	}
	for i, v := range h {
		if !v.Modified.After(c.old) {
			c.Old += v.Size
		}
		if i == 0 {
			c.Shown += v.Size
			continue
		}
		c.Hidden += v.Size
		if hidden := h[i-1].Modified; c.At.Sub(hidden) < day {
			metPass := min(1, float64(hidden.Sub(v.Modified))/float64(day)) // the chance, at one a day
			c.Recent += v.Size
			c.Renewed += int64(metPass * float64(v.Size))
		}
	}
}
