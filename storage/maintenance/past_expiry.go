package maintenance

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/objects"
	"github.com/honeyant/honeyant/storage/retention"
)

const (
	judgePastEvery  = time.Minute
	checkLabelEvery = time.Hour
	labelDeadline   = 10 * time.Second // for the calls about one label
	sweepSlice      = 10 * time.Second // before the far copies get their turn again
	fullShare       = 20               // a store is full with less than one part of so many free
)

// sweep is a pass through the catalog.
type sweep struct {
	wanted bool        // another pass must follow
	cursor string      // "": none is under way
	next   time.Time   // of a pass for what was left
	left   atomic.Bool // this pass could not free all
}

// step ends the points that cannot stay, and frees what no point needs.
func (a *archivist) step(ctx context.Context, m *honeyant.Map) (err error) {
	if !a.on() {
		return nil
	}
	all, err := a.s.o.Past.Points()
	if err != nil {
		return err
	}
	asked := a.asked.Load()
	inUse := len(all) > 0 || len(m.FarPlaces()) > 0
	if inUse && (asked != a.heard || time.Since(a.looked) >= judgePastEvery) {
		days, err := retention.Days(ctx, a.s.o.Meta)
		if err != nil {
			return err
		}
		fresh := asked != a.heard
		a.days, a.looked, a.heard = days, time.Now(), asked
		for _, place := range all.Places() {
			if fresh {
				a.doubt(place)
			}
			if !a.s.zones.mayChange(place) {
				continue
			}
			if err := a.judge(ctx, m, place, all.In(place)); err != nil {
				return err
			}
		}
	}
	return a.free(ctx, m)
}

// judge ends those points of a place that cannot wait for the next one to thin them.
func (a *archivist) judge(ctx context.Context, m *honeyant.Map, place honeyant.FarPlace, points retention.Points) error {
	known := a.of(place)
	stay := slices.DeleteFunc(points.Thin(a.days), func(p retention.Point) bool { return !p.Stands(m) })
	if len(known.unlabelled) > 0 || time.Since(known.checked) >= checkLabelEvery {
		before, now := known.unlabelled, a.unlabelled(ctx, known, stay)
		known.checked, known.unlabelled = time.Now(), now
		stay = slices.DeleteFunc(stay, func(p retention.Point) bool { // one answer may be wrong
			return slices.Contains(before, p.Number) && slices.Contains(now, p.Number)
		})
	}
	if lasted(&known.near, !slices.Contains(m.FarPlaces(), place)) > retention.Day && len(stay) > 0 {
		if time.Since(stay[len(stay)-1].Made) > time.Duration(a.days)*retention.Day {
			stay = nil
		}
	}
	unpinned := len(stay.Unpinned())
	full := unpinned > 0 && noRoom(m, stay[len(stay)-1].Stores)
	if lasted(&known.full, full) > retention.Day || full && unpinned > 1 && !a.sweep.busy() {
		stay = stay.Shed()
		a.s.o.Log.Warn("a far zone is full, so it gives up a recovery point", "zone", place.Zone, "left", len(stay))
	}
	if len(stay) == len(points) {
		return nil
	}
	for _, p := range points {
		if !slices.Contains(stay.Numbers(), p.Number) && a.deleteLabel(ctx, m, p) != nil {
			break // the sweep tries again
		}
	}
	return a.save(ctx, place, stay)
}

// lasted returns for how long a condition has held, and notes in since when it began.
func lasted(since *time.Time, holds bool) time.Duration {
	if !holds {
		*since = time.Time{}
		return 0
	}
	if since.IsZero() {
		*since = time.Now()
	}
	return time.Since(*since)
}

// noRoom reports whether all stores are disks that say that they are nearly full.
func noRoom(m *honeyant.Map, stores []honeyant.StoreID) bool {
	return !slices.ContainsFunc(stores, func(id honeyant.StoreID) bool {
		s, _ := m.Store(id)
		return s.IsBucket() || !m.StoreUp(id) || !s.Takes() || s.Capacity == 0 || s.Available >= max(s.Capacity/fullShare, 2*honeyant.ChunkSize)
	})
}

// unlabelled returns the points that no restore would find. Restored metadata lists some that have
// ended since, and a bucket may have been emptied. To save requests, the oldest label stands for
// all once all were found.
func (a *archivist) unlabelled(ctx context.Context, known *archive, points retention.Points) (numbers []uint32) {
	for _, p := range points {
		err := a.findLabel(ctx, p)
		switch {
		case errors.Is(err, honeyant.NotExist):
			numbers = append(numbers, p.Number)
			known.trusted = false
		case known.trusted, err != nil && !objects.Damaged(err):
			return numbers
		}
	}
	known.trusted = len(numbers) == 0
	return numbers
}

// findLabel returns NotExist only if every store has answered so.
func (a *archivist) findLabel(ctx context.Context, p retention.Point) (err error) {
	ctx, cancel := context.WithTimeout(ctx, labelDeadline)
	defer cancel()
	for _, r := range p.Label.Replicas {
		if _, err = a.s.o.Chunks.Verify(ctx, r.Store, p.Label.ID, r.Generation); !errors.Is(err, honeyant.NotExist) {
			break
		}
	}
	return err
}

// deleteLabel keeps a restore from choosing a point whose data is about to go.
func (a *archivist) deleteLabel(ctx context.Context, m *honeyant.Map, p retention.Point) (err error) {
	ctx, cancel := context.WithTimeout(ctx, labelDeadline)
	defer cancel()
	for _, r := range p.Label.Replicas {
		if m.StoreUp(r.Store) {
			err = errors.Join(err, a.s.o.Chunks.Delete(ctx, r.Store, p.Label.ID, r.Generation))
		}
	}
	return err
}

// busy reports whether a pass is about to free more.
func (s *sweep) busy() bool { return s.cursor != "" }

// free continues the sweep for one slice of time.
func (a *archivist) free(ctx context.Context, m *honeyant.Map) error {
	sw := &a.sweep
	if !sw.busy() {
		if !sw.wanted && (!sw.left.Load() || time.Now().Before(sw.next)) {
			return nil
		}
		sw.wanted = false
		sw.left.Store(false)
	}
	began := time.Now()
	slice, cancel := context.WithTimeout(ctx, 2*sweepSlice)
	defer cancel()
	backups := sync.OnceValues(func() (*backup.List, error) { return backup.Summary(slice, a.s.o.Meta) })
	release := func(id honeyant.ChunkID, r honeyant.Replica) bool {
		list, err := backups()
		done := err == nil && (list.Names(id) || a.release(slice, m, id, r))
		if !done {
			sw.left.Store(true)
		}
		return done
	}
	var err error
	for more := true; more; more = err == nil && sw.busy() && time.Since(began) < sweepSlice {
		sw.cursor, err = a.s.o.Past.Sweep(ctx, sw.cursor, release)
	}
	if err != nil {
		sw.left.Store(true)
	}
	sw.next = time.Now().Add(keepEvery)
	return err
}

// release deletes a replica that no point needs, or leaves it to the job that it belongs to. It
// reports false if that must be tried again.
func (a *archivist) release(ctx context.Context, m *honeyant.Map, id honeyant.ChunkID, r honeyant.Replica) bool {
	if storeGone(m, r.Store) {
		return true
	}
	if !m.StoreUp(r.Store) || !a.s.zones.mayChange(m.FarPlaceOf(r.Store)) || m.IsBucket(r.Store) && a.s.collect.crowded(r.Store) {
		return false
	}
	if id.Incarnation() != m.Incarnation { // points that a restore has left behind may need it (J4)
		if unconfirmed, err := a.s.Unconfirmed(ctx, m); unconfirmed || err != nil {
			return err == nil
		}
	}
	if listed, err := a.s.inventory.listed(ctx, suspect{r.Store, id, r.Generation}); listed {
		return err == nil
	}
	return a.s.remove(ctx, m, id, r) == nil
}

// crowded reports whether more garbage should wait, so that none is forgotten.
func (c *collector) crowded(store honeyant.StoreID) (crowded bool) {
	c.with(store, func(g *garbage) { crowded = len(g.since) > maxGarbage/2 })
	return crowded
}
