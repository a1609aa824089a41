package maintenance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/backup"
)

const (
	farTick  = 2 * time.Second // between two looks at what is to be done
	farSlice = time.Minute     // of copying to one place, before the others get their turn
	farRetry = 2 * time.Second // after a failure, twice as long each time, up to FarEvery
	farShare = 5               // writing the metadata takes at most one part of so many
	farRest  = 5 * time.Minute // at most for that share, once long points are the exception
)

// farCopier keeps the far places up to date (J10). A round copies the live chunks that a place
// lacks, and then makes a recovery point.
type farCopier struct {
	s       *Service
	began   time.Time
	rounds  map[honeyant.FarPlace]*farRound // belongs to the goroutine of the job
	holding atomic.Pointer[time.Time]       // since when a recovery point may need the chunks that die

	mu   sync.Mutex // guards lags and what it points to
	lags map[honeyant.FarPlace]*farLag

	counted farCount
}

// farRound is how far the work for one place is.
type farRound struct {
	next     time.Time        // of the next round, at the soonest
	retry    time.Duration    // the rest after the last round, if that failed
	failing  time.Time        // since when the rounds have failed; zero: they have not
	lacking  time.Time        // since when they have failed for what a point would lack
	unsaved  bool             // the place has changed since its recovery point
	after    honeyant.ChunkID // how far the pass through the live chunks is
	pass     time.Time        // when it began; zero: none is under way
	lastPass time.Duration    // of this round
}

var (
	errSliceOver = errors.New("the slice is over")
	errUnsettled = errors.New("a policy is still being applied to its files")
	errOpenLog   = errors.New("the newest commits of a file were not in the metadata yet")
	errBugInCopy = errors.New("a chunk could not be copied; honeyant status says why")
)

func (f *farCopier) step(ctx context.Context, p *worker.Pace) (more bool, err error) {
	m := f.s.o.Map()
	// Just after a restore, a point would get a number that the old incarnation may have used.
	if f.s.o.Points == nil || m == nil || m.Incarnation < f.s.o.Incarnation {
		return false, nil
	}
	f.forgetOthers(m.FarPlaces())
	if f.s.o.Unconfirmed() {
		return false, nil // each new point ends an older one
	}
	if err := f.s.past.step(ctx, m); err != nil {
		f.s.o.Log.Debug("older recovery points stay for now", "error", err)
	}
	for _, place := range m.FarPlaces() {
		if f.rounds[place] == nil {
			f.rounds[place] = &farRound{}
		}
		r := f.rounds[place]
		if time.Now().Before(r.next) && !f.s.past.awaited(place) {
			continue
		}
		switch err := f.advance(ctx, p, place, r); {
		case ctx.Err() != nil:
			return false, ctx.Err()
		case err == nil:
			more = more || !r.pass.IsZero()
			r.succeed()
			f.with(place, func(l *farLag) { l.Problem = "" })
		default:
			f.s.past.fail(place)
			r.fail(f.s.o.FarEvery)
			f.s.o.Log.Debug("the far copy is not up to date", "place", place, "error", err)
			f.with(place, func(l *farLag) { l.Problem = farProblem(err, time.Since(r.failing)) })
		}
	}
	return more, nil
}

// succeed notes a step without an error. A pass that is under way may still fail as the last did.
func (r *farRound) succeed() {
	if r.pass.IsZero() {
		r.failing, r.lacking = time.Time{}, time.Time{}
	}
}

// fail ends the round, and puts the next one off by at most longest.
func (r *farRound) fail(longest time.Duration) {
	now, retry := time.Now(), wait.Next(r.retry, farRetry, longest)
	*r = farRound{next: later(r.next, now.Add(retry)), retry: retry, failing: cmp.Or(r.failing, now), lacking: r.lacking, unsaved: r.unsaved}
}

// settleTime is how long a new policy may take to reach its files before that is a problem.
const settleTime = 10 * time.Minute

// farProblem returns what people are told of rounds that have failed for so long, or "".
func farProblem(err error, failing time.Duration) string {
	if errors.Is(err, errUnsettled) && failing < settleTime {
		return ""
	}
	text := honeyant.Plain(err)
	object, cause, _ := strings.Cut(text, ": ")
	if _, notChunk := honeyant.ParseChunkID(object); notChunk == nil && errors.Is(err, honeyant.Unavailable) {
		text = "a store that it needs cannot be reached: " + cause
	}
	first, _, _ := strings.Cut(text, "\n") // one line follows for each further store or try
	return first
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// advance begins or continues a round, if one is needed.
func (f *farCopier) advance(ctx context.Context, p *worker.Pace, place honeyant.FarPlace, r *farRound) error {
	m, err := f.reach(place)
	if err != nil {
		return err
	}
	if err := f.s.zones.check(ctx, m, place); err != nil {
		return err
	}
	if r.pass.IsZero() {
		if needed, err := f.needed(ctx, m, place, r); !needed {
			return err
		}
		if err := f.writable(ctx, place); err != nil {
			return err
		}
		r.pass, r.after, r.lastPass = time.Now(), honeyant.ChunkID{}, 0
	}
	if err := f.s.heal.intents.sweep(ctx); err != nil {
		return err
	}
	if err := f.catchUp(ctx, p, m, place, r); errors.Is(err, errSliceOver) {
		return nil
	} else if err != nil {
		return err
	}
	// A point holds dead chunks and other backups up, so leave it as little to copy as possible.
	if took := time.Since(r.pass); took > f.s.o.FarEvery && (r.lastPass == 0 || took < r.lastPass/2) {
		r.pass, r.after, r.lastPass = time.Now(), honeyant.ChunkID{}, took
		return nil
	}
	r.pass = time.Time{}
	return f.point(ctx, place, r)
}

// reach returns the map, unless it shows that a round would fail.
func (f *farCopier) reach(place honeyant.FarPlace) (*honeyant.Map, error) {
	m := f.s.o.Map()
	if m == nil {
		return nil, honeyant.E("maintenance.far", honeyant.NotLeader, "", nil)
	}
	stores := m.FarStores(place)
	if len(stores) == 0 {
		return nil, errors.New("no machine there is up and has a working store")
	}
	for _, id := range stores {
		if s, _ := m.Store(id); !m.StoreUp(id) {
			host, _ := m.Node(s.Node)
			return nil, fmt.Errorf("%s is down", human.Machine(s.Node.String(), host.Name))
		}
	}
	if place.Bucket != 0 {
		return m, f.s.o.Buckets.Failure(place.Bucket)
	}
	return m, nil
}

// needed reports whether the place's recovery point is out of date. That includes one that is older
// than the last backup, which brings the settings.
func (f *farCopier) needed(ctx context.Context, m *honeyant.Map, place honeyant.FarPlace, r *farRound) (bool, error) {
	if lag := f.s.FarLag(place); r.unsaved || !lag.Current || lag.Bytes > 0 || f.s.past.due(m, place) {
		return true, nil
	}
	list, err := backup.Summary(ctx, f.s.o.Meta)
	if err != nil {
		return false, err
	}
	p, newest := list.PointAt(place), list.Newest()
	return p == nil || !p.Stands(m) || !slices.Equal(p.Stores, m.FarStores(place)) || newest != nil && newest.Number > p.Number, nil
}

// catchUp copies live chunks for one slice of time.
func (f *farCopier) catchUp(ctx context.Context, p *worker.Pace, m *honeyant.Map, place honeyant.FarPlace, r *farRound) error {
	began, copies := time.Now(), f.newCopies(ctx, m, place, r)
	var bad badItems
	err := f.chunks(ctx, f.s.o.Meta, f.scope(m, place), r.after, func(c meta.ChunkInfo) error {
		if !copies.lacks(&c) {
			return nil
		}
		if time.Since(began) > farSlice {
			return errSliceOver
		}
		r.after = c.ID
		p.Count("copied", 1)
		return errors.Join(p.Wait(ctx), copies.start(&c, func(ctx context.Context) error {
			err := bad.pass(ctx, "the far copy", c.ID, func() error {
				_, err := copies.send(ctx, c.ID, false)
				return err
			})
			if !ofTheChunk(err) {
				return err
			}
			return nil // the recovery point tells whether that matters
		}))
	})
	if err == nil {
		copies.leaveBatch()
	}
	return copies.wait(err)
}

// point makes a recovery point, and frees what only the older one needed.
func (f *farCopier) point(ctx context.Context, place honeyant.FarPlace, r *farRound) error {
	m, err := f.reach(place)
	if err != nil {
		return err
	}
	began, changes := time.Now(), f.s.o.Changes() // both before the state is copied
	keep := f.s.past.plan(m, place)
	f.holding.Store(&began)
	defer f.holding.Store(nil)
	next := farWatch{keys: f.watch(), shape: shapeOf(m)}
	defer func() { next.keys.Close() }() // or the one that it has replaced
	f.with(place, func(l *farLag) { next.whole = l.watch.whole })
	var look farScope
	gap := &farGap{chunks: map[honeyant.ChunkID]bool{}}
	var writing time.Time
	rest := func() {
		if writing.IsZero() {
			return
		}
		pause := min((farShare-1)*time.Since(writing), farRest)
		r.next, writing = later(began.Add(f.s.o.FarEvery), time.Now().Add(pause)), time.Time{}
	}
	defer rest()
	return f.s.o.Points.MakePoint(ctx, backup.PointPlan{Place: place, Stores: m.FarStores(place),
		Complete: func(ctx context.Context, db kv.DB) (meta.FarScope, error) {
			if look = f.scope(m, place); look.all || time.Since(next.whole) > farWholeEvery {
				look, next.whole = farScope{all: true}, began
			}
			scope, err := f.prepare(ctx, f.newCopies(ctx, m, place, r), look, newPast(db, m), gap)
			if f.holding.Store(nil); err == nil {
				writing = time.Now()
			}
			return scope, err
		},
		Made: func(ctx context.Context, db kv.DB) error {
			rest()
			complete := gap.why() == nil
			notKept := keep.finish(ctx, newPast(db, m), complete)
			f.with(place, func(l *farLag) {
				l.incomplete = !complete
				if complete {
					l.made, l.changes, l.AsOf = true, changes, began
				}
			})
			err := f.free(ctx, m, place, look, newPast(db, m))
			if r.unsaved = err != nil; err == nil {
				r.retry, r.lacking = 0, time.Time{}
			}
			if err == nil && complete { // or the next round would not look at what is lacking
				f.with(place, func(l *farLag) { l.watch, next = next, l.watch })
			}
			return cmp.Or(err, notKept)
		}})
}

// prepare makes a copy of the state fit to be written as a point. It notes in gap what that lacks.
func (f *farCopier) prepare(ctx context.Context, copies *farCopies, look farScope, then *pointState, gap *farGap) (scope meta.FarScope, err error) {
	m, place := copies.m, copies.place
	list, err := backup.Summary(ctx, then)
	if err != nil {
		return scope, err
	}
	before, err := gapOf(ctx, then, list, place)
	if err != nil {
		return scope, err
	}
	if gap.openLogs, err = meta.HasOpenLogs(then.db); err != nil {
		return scope, err
	}
	scope, settled, err := meta.FarScopeOf(then.db, f.s.o.Volume, place)
	gap.unsettled = !settled
	if err == nil {
		err = f.tolerate(copies.round, gap, before)
	}
	if err == nil {
		err = f.complete(ctx, copies, look, then, gap)
	}
	if err == nil {
		err = f.tolerate(copies.round, gap, before)
	}
	if err == nil {
		err = f.s.zones.announce(ctx, m, place, list.Last, scope)
	}
	if err == nil && gap.why() != nil {
		err = f.recordGap(ctx, m, place, then, gap, before)
	}
	return scope, err
}

// complete copies all that a past state needs, be it dead by now, and records it there too. A
// restore then finds the copies without a search. It passes over no chunk that is not in gap.
func (f *farCopier) complete(ctx context.Context, copies *farCopies, look farScope, then *pointState, gap *farGap) error {
	var bad badItems
	return copies.wait(f.chunks(ctx, then, look, honeyant.ChunkID{}, func(c meta.ChunkInfo) error {
		if !copies.lacks(&c) {
			return nil
		}
		return copies.start(&c, func(ctx context.Context) error {
			var made honeyant.Replica
			buggy, err := bad.try(ctx, "the far copy", c.ID, func() (err error) {
				made, err = copies.send(ctx, c.ID, true)
				return err
			})
			if buggy || ofTheChunk(err) {
				gap.add(&c, cmp.Or(err, errBugInCopy))
				return nil
			} else if err != nil {
				return err
			}
			intent, err := meta.Do(ctx, then, &meta.HealBegin{Volume: f.s.o.Volume, Chunk: c.ID, Store: made.Store})
			if err == nil {
				_, err = meta.Do(ctx, then, &meta.HealEnd{Volume: f.s.o.Volume, Chunk: c.ID, Store: made.Store, Intent: intent.Intent, Generation: made.Generation, Sum: c.Sum})
			}
			return err
		})
	}))
}

// holds reports whether a recovery point in progress may need a chunk that was first seen dead at
// that time. It yields when a near store is short of space.
func (f *farCopier) holds(m *honeyant.Map, since time.Time) bool {
	began := f.holding.Load()
	return began != nil && !since.Before(*began) && !f.s.o.shortOfSpace(m)
}
