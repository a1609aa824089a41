package maintenance

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/objects"
	"github.com/honeyant/honeyant/storage/replica"
)

// BucketStores gives access to the stores that are buckets.
type BucketStores interface {
	replica.BucketStores
	// Owned fails unless the bucket names this colony as its owner.
	Owned(ctx context.Context, id honeyant.StoreID) error
}

// BucketState describes a bucket's contents, in bytes.
type BucketState struct {
	Stored     int64
	Pending    int64 // should have a copy there, and has none yet
	OnlyCopies bool  // some chunks are nowhere else
}

const (
	auditEvery = 24 * time.Hour
	maxGarbage = 1 << 15 // objects remembered for each bucket; an audit finds the rest

	deletesAtOnce = 16 // requests to one bucket
)

// collector audits buckets and deletes the objects that nothing refers to (J8).
type collector struct {
	s       *Service
	mu      sync.Mutex // guards buckets and their fields
	buckets map[honeyant.StoreID]*garbage

	released releasedObjects
	listing  sync.Map // generations of the packs whose members are being listed
}

// garbage lists the unreferenced objects of one bucket.
type garbage struct {
	since    map[objects.Name]uint32 // the first backup that cannot need each; 0: not known yet
	overflow bool
	audited  time.Time
	owned    time.Time // since when the bucket is known to be this colony's; zero: it is not

	quarantine quarantine

	touched   map[objects.Name]bool // packs that have lost a member since expired last ran
	witnesses witnesses             // of the last audit; never changed in place
}

// with calls use with a bucket's garbage, under the lock.
func (c *collector) with(store honeyant.StoreID, use func(*garbage)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.buckets[store] == nil {
		c.buckets[store] = &garbage{since: map[objects.Name]uint32{}, touched: map[objects.Name]bool{}}
	}
	use(c.buckets[store])
}

// discard schedules an object for deletion.
func (c *collector) discard(store honeyant.StoreID, n objects.Name) {
	c.with(store, func(g *garbage) {
		if len(g.since) >= maxGarbage {
			g.overflow = true
		} else if _, known := g.since[n]; !known {
			g.since[n] = 0
		}
	})
}

// Audit has a bucket compared with the metadata now.
func (s *Service) Audit(store honeyant.StoreID) {
	s.collect.with(store, func(g *garbage) { g.audited = time.Time{} })
	s.pastAudit.ask(store)
	_ = s.group.Wake("bucket") // it fails only when the service is closed
}

// auditSoon makes the next step audit all buckets, and begins their quarantine anew.
func (c *collector) auditSoon() {
	for _, store := range c.s.o.Map().Stores {
		c.s.pastAudit.ask(store.ID)
	}
	for _, store := range c.s.o.Map().Buckets() {
		c.with(store, func(g *garbage) { g.audited, g.owned = time.Time{}, time.Time{} })
	}
}

// remove deletes a replica that the metadata has listed, unless the past needs it.
func (s *Service) remove(ctx context.Context, m *honeyant.Map, id honeyant.ChunkID, r honeyant.Replica) error {
	if n := (objects.Name{ID: id, Generation: r.Generation}); m.IsBucket(r.Store) && n.Packed() {
		s.collect.releaseMember(ctx, m, r.Store, n)
		return nil
	}
	if s.o.Past.Spares(id, r) {
		return nil
	}
	if m.IsBucket(r.Store) {
		s.collect.released.add(ctx, s, r.Store, 1)
		s.collect.discard(r.Store, objects.Name{ID: id, Generation: r.Generation})
		return nil
	}
	return s.o.Chunks.Delete(ctx, r.Store, id, r.Generation)
}

func (c *collector) step(ctx context.Context, p *worker.Pace) (more bool, last error) {
	m := c.s.o.Map()
	for _, store := range m.Buckets() {
		if err := c.s.o.Buckets.Failure(store); err != nil && !errors.Is(err, bucket.ErrFull) {
			continue
		}
		a, err := c.s.newAudit(ctx, m, store)
		if err == nil {
			err = errors.Join(a.objects.FinishMove(ctx, p.Wait), c.visit(ctx, p, a))
			more = more || a.soon && err == nil // restored files wait for their repaired objects
		}
		if err != nil {
			last = err
		}
	}
	return more, errors.Join(last, c.s.pastAudit.step(ctx, m))
}

// visit audits a bucket if that is due, and deletes what its newest backup no longer needs.
func (c *collector) visit(ctx context.Context, p *worker.Pace, a *audit) error {
	var due bool
	c.with(a.store, func(g *garbage) {
		if g.overflow && len(g.since) < maxGarbage/2 {
			g.audited, g.overflow = time.Time{}, false
		}
		due = time.Since(g.audited) > auditEvery || c.quarantineDue(g)
	})
	if due {
		_ = c.prove(ctx, a) // a colony that only reads is audited too
		if err := a.run(ctx, p); err != nil {
			return err
		}
		if !a.again {
			c.with(a.store, func(g *garbage) { g.audited = time.Now() })
		}
	}
	expired, err := c.expired(ctx, a.store)
	expired = slices.DeleteFunc(expired, a.objects.Spares)
	if err != nil || len(expired) == 0 || c.s.o.Unconfirmed() {
		return err
	}
	if err := c.prove(ctx, a); err != nil {
		return err
	}
	deletes, ctx := errgroup.WithContext(ctx)
	deletes.SetLimit(deletesAtOnce)
	for _, n := range expired {
		if ctx.Err() != nil || p.Wait(ctx) != nil {
			break
		}
		deletes.Go(func() error {
			bad, err := a.bad.try(ctx, "the deletion of an object", n.ID, func() error { return c.leaveKept(a.store, a.delete(ctx, n)) })
			if err == nil && !bad {
				c.with(a.store, func(g *garbage) { delete(g.since, n) })
			}
			return err
		})
	}
	return deletes.Wait()
}

// prove checks the bucket's owner, and tells the audit whether the quarantine is over.
func (c *collector) prove(ctx context.Context, a *audit) error {
	err := c.s.o.Buckets.Owned(ctx, a.store)
	c.with(a.store, func(g *garbage) {
		if err != nil {
			g.owned = time.Time{}
		} else if g.owned.IsZero() {
			g.owned = time.Now()
		}
		a.released = err == nil && time.Since(g.owned) >= c.s.o.Quarantine
	})
	return err
}

// expired returns the garbage that is older than the bucket's newest backup.
func (c *collector) expired(ctx context.Context, store honeyant.StoreID) (names []objects.Name, err error) {
	var fresh []objects.Name // taken before the list is read, so that later backups are newer
	c.with(store, func(g *garbage) {
		g.waitAgain()
		for n, since := range g.since {
			if since == 0 {
				fresh = append(fresh, n)
			}
		}
	})
	list, err := backup.Summary(ctx, c.s.o.Meta)
	if err != nil {
		return nil, err
	}
	newest := list.NewestIn(store)
	c.with(store, func(g *garbage) {
		for _, n := range fresh {
			g.since[n] = list.Last + 1
		}
		for n, since := range g.since {
			if since != 0 && newest != nil && since <= newest.Number {
				names = append(names, n)
			}
		}
	})
	return names, nil
}

// downloads remembers which objects were just read back, because every download costs money.
type downloads struct {
	mu sync.Mutex
	at map[suspect]time.Time
}

const downloadValid = 30 * time.Second

func (d *downloads) note(id honeyant.ChunkID, r honeyant.Replica) {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.at, func(_ suspect, at time.Time) bool { return time.Since(at) > downloadValid })
	d.at[suspect{r.Store, id, r.Generation}] = time.Now()
}

func (d *downloads) recent(id honeyant.ChunkID, r honeyant.Replica) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return time.Since(d.at[suspect{r.Store, id, r.Generation}]) <= downloadValid
}
