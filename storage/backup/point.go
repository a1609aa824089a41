package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/placement"
)

// A far place must be enough to restore the colony by itself. So it gets recovery points in place
// of ordinary backups: first the file data that a copy of the state needs goes there, and then that
// copy (B6). The previous point is deleted only after the list names the new one.

// Point is a recovery point: a backup in a far place, which also holds all the file data that
// policies ask of it as of that backup (B6).
type Point struct {
	Kept
	Place  honeyant.FarPlace
	Stores []honeyant.StoreID // of the place: they hold that data
	Scope  meta.FarScope
}

func (p *Point) fields(c *wire.Codec, version uint8) {
	p.Kept.fields(c, version)
	wire.FarPlace(c, &p.Place)
	wire.Slice(c, &p.Stores, limit.MaxSetting, func(c *wire.Codec, s *honeyant.StoreID) { wire.Uint(c, s) })
	wire.Uint(c, &p.Scope.Since)
	wire.Uint(c, &p.Scope.Dirs)
}

// Stands reports whether the point can still be restored: the place has all its stores, and it is
// of the present incarnation. The stores of a machine that is down count, since it may return.
func (p *Point) Stands(m *honeyant.Map) bool {
	return p.Holds.Incarnation == m.Incarnation && !slices.ContainsFunc(p.Stores, func(id honeyant.StoreID) bool {
		s, _ := m.Store(id)
		return m.FarPlaceOf(id) != p.Place || s.State == honeyant.StoreFailing
	})
}

// PointAt returns the newest recovery point of a place, or nil.
func (l *List) PointAt(place honeyant.FarPlace) *Point {
	if i := slices.IndexFunc(l.Points, func(p Point) bool { return p.Place == place }); i >= 0 {
		return &l.Points[i]
	}
	return nil
}

// All returns the backups and the recovery points, newest first.
func (l *List) All() []Kept {
	all := slices.Clone(l.Kept)
	for _, p := range l.Points {
		all = append(all, p.Kept)
	}
	slices.SortStableFunc(all, func(a, b Kept) int { return int(int64(b.Number) - int64(a.Number)) })
	return all
}

// dropPoints takes points off the list, and returns them.
func (l *List) dropPoints(drop func(*Point) bool) (gone []Kept) {
	l.Points = slices.DeleteFunc(l.Points, func(p Point) bool {
		if drop(&p) {
			gone = append(gone, p.Kept)
			return true
		}
		return false
	})
	return gone
}

// PointPlan is the part of a recovery point that concerns the file data.
type PointPlan struct {
	Place  honeyant.FarPlace
	Stores []honeyant.StoreID
	// Complete copies to the place what a private copy of the state needs there, and records the
	// replicas in that copy.
	Complete func(ctx context.Context, state kv.DB) (meta.FarScope, error)
	// Made is called once the point counts, and the older one is deleted.
	Made func(ctx context.Context, state kv.DB) error
}

// MakePoint makes a recovery point of the present state. Other backups wait meanwhile, so that
// numbers stay in the order of the states.
func (m *Maker) MakePoint(life context.Context, plan PointPlan) error {
	if err := m.writing.Take(life); err != nil {
		return err
	}
	defer m.writing.Give()
	return m.attempt(life, func(life context.Context, w *writer, list *List) error {
		far, err := w.beginPoint(list, &plan)
		if err != nil {
			return err
		}
		listed := false
		var tidied error
		err = w.copyState(func(copied kv.Reader) error {
			db, ok := copied.(kv.DB)
			if !ok {
				return honeyant.E("backup.MakePoint", honeyant.Internal, "", errors.New("the copy of the state is read-only"))
			}
			if m.o.Watcher != nil {
				db = edited{db, m.o.Watcher}
			}
			if err := w.point(life, db, list, &plan, far); err != nil {
				return err
			}
			w.stall.Reset(m.o.Deadline)
			listed = true
			tidied = plan.Made(w.ctx, db)
			return nil
		})
		if listed && err == nil { // only now is the copy on the disk as it was read
			w.remember()
		}
		return cmp.Or(err, tidied)
	})
}

// point completes a copy of the state, writes it, and lists it in place of the older point.
func (w *writer) point(life context.Context, db kv.DB, list *List, plan *PointPlan, far []honeyant.StoreID) error {
	scope, err := plan.Complete(w.ctx, db)
	if err != nil {
		return err
	}
	if err := w.writePoint(db, far); err != nil {
		w.m.discard(life, w.kept)
		return err
	}
	gone := list.dropPoints(func(p *Point) bool {
		return p.Place == plan.Place && !slices.ContainsFunc(w.chain[:w.links], func(k Kept) bool { return k.Number == p.Number })
	})
	list.Points = slices.Insert(list.Points, 0, Point{w.kept, plan.Place, plan.Stores, scope})
	if err := list.save(w.ctx, w.m.o.Meta); err != nil {
		if errors.Is(err, honeyant.TooLarge) { // after other errors it may be listed
			w.m.discard(life, w.kept)
		}
		return err
	}
	w.stall.Stop() // each deletion has its own deadline
	w.m.retire(life, gone)
	return nil
}

// beginPoint takes a number and chooses the stores: the far ones that must get the point, and near
// ones, from which later points read it.
func (w *writer) beginPoint(list *List, plan *PointPlan) (far []honeyant.StoreID, err error) {
	far = plan.Stores[:min(len(plan.Stores), mostCopies)]
	near, _ := placement.Choose(w.colony, honeyant.Policy{}, honeyant.Policy{}.Asked(), placement.Options{Size: 2 * partSize})
	w.stores = append(near, far...)
	w.least = 1
	if err := w.begin(list); err != nil {
		return nil, err
	}
	var earlier []Kept
	for _, p := range list.Points {
		if p.Place == plan.Place {
			earlier = append(earlier, p.Kept)
		}
	}
	w.follow(plan.Place, earlier)
	return far, w.findChain(earlier, needs{fit: func(s honeyant.Store) bool { return !s.Far || slices.Contains(far, s.ID) }, wanted: far, must: true})
}

// writePoint writes and verifies the backup. Each of the far stores must hold all of it.
func (w *writer) writePoint(db kv.Reader, far []honeyant.StoreID) error {
	const op = "backup.MakePoint"
	if err := w.count(db); err != nil {
		return err
	}
	if err := w.write(db); err != nil {
		return err
	}
	if err := w.verify(); err != nil {
		return err
	}
	for _, id := range far {
		if !w.kept.In(id) {
			return honeyant.E(op, honeyant.Unavailable, "", fmt.Errorf("store %s did not take the metadata", id))
		}
	}
	return nil
}

// nearBuckets returns the buckets that get ordinary backups. A far bucket gets none: a restore
// would prefer that backup to the recovery point, and lack its file data.
func nearBuckets(m *honeyant.Map) []honeyant.StoreID {
	return slices.DeleteFunc(m.Buckets(), func(id honeyant.StoreID) bool { return !m.FarPlaceOf(id).IsZero() })
}
