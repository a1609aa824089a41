package maintenance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/retention"
)

const (
	keepEvery = 10 * time.Minute // between kept points, while files change
	// Keeping reads all chunk records. So it rests for each, up to keepRest.
	keepRestPerChunk = keepEvery / 1_000_000
	keepRest         = time.Hour
)

// archivist keeps some recovery points of each far place, with their data (J13). It is a part of
// the job far, and all but asked belongs to that goroutine.
type archivist struct {
	s      *Service
	asked  atomic.Uint64 // counts the calls of KeepPoint
	places map[honeyant.FarPlace]*archive

	days   int
	looked time.Time // when days was read, and the points were last judged
	heard  uint64    // asked at that time
	sweep  sweep
}

// archive is what this leader knows of a place's past.
type archive struct {
	kept    time.Time // when it last kept a point
	next    time.Time // of the next one, if files change
	changes uint64    // Options.Changes before that point
	asked   uint64    // archivist.asked before that point

	checked    time.Time // when the labels were last looked for
	unlabelled []uint32  // the points that had none then
	trusted    bool      // all labels were found since the last doubt
	doubted    bool      // all labels are to be looked for after the next point
	failed     bool      // a round has failed since the last point
	full       time.Time // since when the place has had no room; zero: it has
	near       time.Time // since when it has not been far; zero: it is
}

// KeepPoint makes each far place keep a recovery point of the present state soon, by the newest
// setting of the days.
func (s *Service) KeepPoint() { s.past.asked.Add(1) }

func (a *archivist) of(place honeyant.FarPlace) *archive {
	if a.places[place] == nil {
		a.places[place] = &archive{}
	}
	return a.places[place]
}

// doubt has the labels of a place looked for soon, and all of them once it works again. A bucket
// that fails may come back empty, or thinned by another copy of the colony.
func (a *archivist) doubt(place honeyant.FarPlace) {
	known := a.of(place)
	known.checked, known.doubted = time.Time{}, true
}

// fail notes that a round has failed. The place then rests, also while a person waits.
func (a *archivist) fail(place honeyant.FarPlace) {
	a.doubt(place)
	a.of(place).failed = true
}

// on reports whether points can be kept.
func (a *archivist) on() bool { return a.s.o.Past != nil }

// due reports whether the next point of a place is to be kept.
func (a *archivist) due(m *honeyant.Map, place honeyant.FarPlace) bool {
	if !a.on() || a.days == 0 {
		return false
	}
	last := a.of(place)
	changed := last.changes != a.s.o.Changes() && !time.Now().Before(last.next)
	return changed || last.asked != a.asked.Load() || time.Since(last.kept) >= retention.Day
}

// awaited reports whether a person waits for the next point of a place.
func (a *archivist) awaited(place honeyant.FarPlace) bool {
	return a.days > 0 && a.of(place).asked != a.asked.Load() && !a.of(place).failed
}

// keeping is the archivist's part in one recovery point.
type keeping struct {
	a     *archivist
	place honeyant.FarPlace
	due   bool

	changes, asked uint64
}

// plan is called before a recovery point copies the state.
func (a *archivist) plan(m *honeyant.Map, place honeyant.FarPlace) keeping {
	return keeping{a: a, place: place, due: a.due(m, place), changes: a.s.o.Changes(), asked: a.asked.Load()}
}

// finish is called with that copy once the point counts, and before anything is freed.
func (k keeping) finish(ctx context.Context, then meta.Doer, complete bool) error {
	last := k.a.of(k.place)
	last.failed = false
	if last.doubted {
		last.doubted, last.trusted, last.checked = false, false, time.Time{}
	}
	if complete && k.a.s.o.Past != nil {
		if err := k.a.unpin(ctx, k.place); err != nil {
			return err
		}
	}
	if !k.due {
		return nil
	}
	began := time.Now()
	if err := k.a.keep(ctx, k.place, then, complete); err != nil {
		return fmt.Errorf("its past is not kept: %w", err)
	}
	rest := min(time.Duration(k.a.s.State().Total)*keepRestPerChunk, keepRest)
	last.kept, last.changes, last.asked = began, k.changes, k.asked
	last.next = began.Add(max(keepEvery, rest))
	return nil
}

// keep adds the newest point of a place to its past. then is its state.
func (a *archivist) keep(ctx context.Context, place honeyant.FarPlace, then meta.Doer, complete bool) error {
	days, err := retention.Days(ctx, a.s.o.Meta)
	if err != nil || days == 0 {
		return err
	}
	list, err := backup.Load(ctx, a.s.o.Meta)
	if err != nil {
		return err
	}
	return a.add(ctx, list, place, days, func(p *retention.Point, marking *retention.Marking) error {
		p.Incomplete = !complete
		return a.s.chunksOf(ctx, then, meta.ListChunks{}, func(c meta.ChunkInfo) error {
			return mark(ctx, marking, keptCopy(&c, place, p.Stores))
		})
	})
}

// add lists the newest point of a place as kept. enter marks its file data, and may set its flags.
// Without days, it must pin the point.
func (a *archivist) add(ctx context.Context, list *backup.List, place honeyant.FarPlace, days int, enter func(*retention.Point, *retention.Marking) error) error {
	all, err := retention.Load(ctx, a.s.o.Meta)
	if err != nil {
		return err
	}
	made := list.PointAt(place)
	chain := list.Chain(made.Number)
	point := retention.Point{Place: place, Stores: made.Stores, Incarnation: made.Holds.Incarnation,
		Number: made.Number, Made: made.Made, Inodes: made.Holds.Inodes}
	for _, link := range chain {
		point.Chain = append(point.Chain, link.Number)
	}

	marking := a.s.o.Past.Mark(&point)
	err = enter(&point, marking)
	for _, link := range chain {
		if err == nil {
			err = mark(ctx, marking, link.Refs...)
		}
	}
	if err != nil {
		return err
	}
	stay := all.In(place).Add(point).Thin(days)
	label, err := a.writeLabel(ctx, made, stay)
	if err == nil {
		err = mark(ctx, marking, label)
	}
	if err == nil {
		err = marking.Finish(ctx)
	}
	if err != nil {
		return err
	}
	stay[len(stay)-1].Label = label
	if len(stay) == 1 {
		a.of(place).checked = time.Now()
	}
	return a.save(ctx, place, stay)
}

// keptCopy returns a chunk with the replica that a point needs of it, if any. In a zone, a copy
// that no policy asks for is about to be freed.
func keptCopy(c *meta.ChunkInfo, place honeyant.FarPlace, stores []honeyant.StoreID) honeyant.ChunkRef {
	ref := honeyant.ChunkRef{ID: c.ID}
	if r, there := farCopy(c, stores); there && (place.Bucket != 0 || wantsFar(c, place)) {
		ref.Replicas = append(ref.Replicas, r)
	}
	return ref
}

func mark(ctx context.Context, m *retention.Marking, refs ...honeyant.ChunkRef) error {
	for _, ref := range refs {
		for _, r := range ref.Replicas {
			if err := m.Add(ctx, ref.ID, r); err != nil {
				return err
			}
		}
	}
	return nil
}

// writeLabel puts a point's label into each far store that has its metadata.
func (a *archivist) writeLabel(ctx context.Context, made *backup.Point, kept retention.Points) (honeyant.ChunkRef, error) {
	ctx, cancel := a.s.step(ctx)
	defer cancel()
	stores := slices.DeleteFunc(slices.Clone(made.Stores), func(id honeyant.StoreID) bool { return !made.In(id) })
	id, data := made.Label(kept.Numbers())
	ref, err := a.s.o.Data.Write(ctx, id, data, stores, nil)
	if err == nil && len(ref.Replicas) < len(stores) {
		err = errors.New("a store there did not take the label")
	}
	return ref, err
}

// save replaces the points of a place, and has all freed that only the others needed.
func (a *archivist) save(ctx context.Context, place honeyant.FarPlace, stay retention.Points) error {
	a.sweep.wanted = true // also if the outcome is unknown
	return retention.Save(ctx, a.s.o.Meta, place, stay)
}
