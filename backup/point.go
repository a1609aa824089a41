package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/kv"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/placement"
	"github.com/honeyant/honeyant/rpc/wire"
)

// Point is a recovery point: a backup in a far place, which also holds all the file data that
// policies ask of it as of that backup (B6).
type Point struct {
	Kept
	Place  honeyant.FarPlace
	Stores []honeyant.StoreID // of the place: they hold that data
	Scope  meta.FarScope
}

func (p *Point) fields(c *wire.Codec) {
	p.Kept.fields(c)
	wire.Uint(c, &p.Base)
	wire.FarPlace(c, &p.Place)
	wire.Slice(c, &p.Stores, meta.MaxSetting, func(c *wire.Codec, s *honeyant.StoreID) { wire.Uint(c, s) })
	wire.Uint(c, &p.Scope.Since)
	wire.Uint(c, &p.Scope.Dirs)
}

// Stands reports whether the place still has all the stores of the point, and whether the point is
// of this colony's history. A machine that is away may be well, so its stores count.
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

// dropPoints takes points off the list, and returns their chunks.
func (l *List) dropPoints(drop func(*Point) bool) (gone []honeyant.ChunkRef) {
	l.Points = slices.DeleteFunc(l.Points, func(p Point) bool {
		if drop(&p) {
			gone = append(gone, p.Refs...)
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
	ctx, cancel := context.WithTimeout(life, m.o.Deadline)
	defer cancel()
	list, err := Load(ctx, m.o.Meta)
	if err != nil {
		return err
	}
	if m.o.Before != nil {
		m.o.Before(ctx)
	}
	w, far, err := m.beginPoint(ctx, list, &plan)
	if err != nil {
		return err
	}
	return m.o.Copy(func(copied kv.Reader) error {
		db, ok := copied.(kv.DB)
		if !ok {
			return honeyant.E("backup.MakePoint", honeyant.Internal, "", errors.New("the copy of the state is read-only"))
		}
		scope, err := plan.Complete(ctx, db)
		if err != nil {
			return err
		}
		if err := w.writePoint(db, list, far); err != nil {
			m.discard(life, w.kept.Refs)
			return err
		}
		made := Point{w.kept, plan.Place, plan.Stores, scope}
		gone := list.dropPoints(func(p *Point) bool { return p.Place == plan.Place && !p.isBaseOf(w.kept) })
		list.Points = slices.Insert(list.Points, 0, made)
		if err := list.save(ctx, m.o.Meta); err != nil {
			if errors.Is(err, honeyant.TooLarge) { // after other errors it may be listed
				m.discard(life, w.kept.Refs)
			}
			return err
		}
		m.discard(life, gone)
		return plan.Made(ctx, db)
	})
}

// beginPoint takes a number and chooses the stores: the far ones that must get the point, and near
// ones, from which the next point reads its base.
func (m *Maker) beginPoint(ctx context.Context, list *List, plan *PointPlan) (w *writer, far []honeyant.StoreID, err error) {
	now := m.o.Map()
	if now == nil {
		return nil, nil, honeyant.E("backup.MakePoint", honeyant.NotLeader, "", nil)
	}
	far = plan.Stores[:min(len(plan.Stores), mostCopies)]
	near, _ := placement.Choose(now, honeyant.Policy{}, honeyant.Policy{}.Asked(), placement.Options{Size: 2 * partSize})
	// The commit proves that the state has all that was acknowledged before this time.
	w = &writer{m: m, ctx: ctx, stores: append(near, far...), least: 1, kept: Kept{Number: list.Last + 1, Made: time.Now().UTC().Truncate(time.Second)}}
	list.Last++
	if err := list.save(ctx, m.o.Meta); err != nil {
		return nil, nil, err
	}
	var earlier []Kept
	for _, p := range list.Points {
		if p.Place == plan.Place {
			earlier = append(earlier, p.Kept)
		}
	}
	w.chooseBase(earlier, far, func(s honeyant.Store) bool { return now.StoreUp(s.ID) && (!s.Far || slices.Contains(far, s.ID)) })
	return w, far, nil
}

// writePoint writes and verifies the backup. Each of the far stores must hold all of it.
func (w *writer) writePoint(db kv.Reader, list *List, far []honeyant.StoreID) (err error) {
	const op = "backup.MakePoint"
	if w.kept.Holds, err = meta.Export(db, func(_, _ []byte) error { return w.ctx.Err() }); err != nil {
		return err
	}
	if alarm := shrunk(list.Newest(), &w.kept.Holds); alarm != "" {
		return honeyant.E(op, honeyant.Conflict, "", errors.New(alarm))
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

// nearBuckets are those that get ordinary backups. In a far one, a restore would prefer such a
// backup to the recovery point, and lack its data.
func nearBuckets(m *honeyant.Map) []honeyant.StoreID {
	return slices.DeleteFunc(m.Buckets(), func(id honeyant.StoreID) bool { return !m.FarPlaceOf(id).IsZero() })
}
