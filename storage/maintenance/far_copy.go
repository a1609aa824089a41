package maintenance

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/placement"
)

// So many bytes, or chunks, are on their way to a far place at once: its round trips are long.
const (
	farWindow = 4 * honeyant.ChunkSize
	farAtOnce = 16
)

var (
	errNoSource = errors.New("some files have no copy that can be read now; honeyant fsck lists those that are lost")
	errFarFull  = errors.New("it has no room; add a store there, or shorten its past with honeyant backup keep")
)

// wantsFar reports whether any policy of a chunk names the place.
func wantsFar(c *meta.ChunkInfo, place honeyant.FarPlace) bool {
	return c.Policy.Far == place || slices.ContainsFunc(c.Also, func(p honeyant.Policy) bool { return p.Far == place })
}

// farCopy returns the replica that counts among those in the stores of a far place.
func farCopy(c *meta.ChunkInfo, stores []honeyant.StoreID) (honeyant.Replica, bool) {
	for _, r := range c.Replicas {
		if !r.Bad && !r.Dropping && slices.Contains(stores, r.Store) {
			return r.Replica, true
		}
	}
	return honeyant.Replica{}, false
}

// lacksFar reports whether a chunk still has to be copied to a place that has these stores.
func lacksFar(c *meta.ChunkInfo, place honeyant.FarPlace, stores []honeyant.StoreID) bool {
	_, there := farCopy(c, stores)
	return !there && wantsFar(c, place) && !c.GivenUp()
}

// farCopies are the copies of one pass to one place. The first error ends them all.
type farCopies struct {
	s      *Service
	m      *honeyant.Map // when the pass began
	place  honeyant.FarPlace
	stores []honeyant.StoreID
	round  *farRound
	batch  farBatch

	ctx    context.Context
	group  *errgroup.Group
	window *semaphore.Weighted
}

func (f *farCopier) newCopies(ctx context.Context, m *honeyant.Map, place honeyant.FarPlace, r *farRound) *farCopies {
	c := &farCopies{s: f.s, m: m, place: place, stores: m.FarStores(place), round: r, window: semaphore.NewWeighted(farWindow)}
	if r.retry > 0 { // on a thin link, copies side by side miss their deadline
		c.window = semaphore.NewWeighted(honeyant.ChunkSize)
	}
	c.group, c.ctx = errgroup.WithContext(ctx)
	c.group.SetLimit(farAtOnce)
	return c
}

func (fc *farCopies) lacks(c *meta.ChunkInfo) bool { return lacksFar(c, fc.place, fc.stores) }

// launch runs a copy of so many bytes as soon as the window has room.
func (fc *farCopies) launch(size int64, run func(context.Context) error) error {
	if err := fc.window.Acquire(fc.ctx, size); err != nil {
		return err
	}
	fc.round.unsaved = true
	fc.group.Go(worker.Guard(fc.ctx, func() error {
		defer fc.window.Release(size)
		return run(fc.ctx)
	}))
	return nil
}

// wait sends what is left, and returns the first error of a copy, or else that of the pass.
func (fc *farCopies) wait(pass error) error {
	unsent := fc.flush()
	return cmp.Or(fc.group.Wait(), pass, unsent)
}

// send makes sure that the place has a copy of a chunk, and returns it (J1).
func (fc *farCopies) send(ctx context.Context, id honeyant.ChunkID, evenDead bool) (none honeyant.Replica, _ error) {
	h := fc.s.heal
	r, err := meta.Do(ctx, fc.s.o.Meta, &meta.GetChunk{Volume: fc.s.o.Volume, Chunk: id})
	if err != nil {
		return none, err
	}
	c, m := &r.Chunk, fc.s.o.Map()
	if m == nil {
		return none, honeyant.E("maintenance.far", honeyant.NotLeader, "", nil)
	}
	if made, there := farCopy(c, fc.stores); there || r.Dead && !evenDead {
		return made, nil
	}
	v := judge(m, c)
	if v.lost() {
		return none, errNoSource
	}
	targets, err := placement.Choose(m, honeyant.Policy{Placement: honeyant.PlacePinned, Pinned: fc.stores}, 1, placement.Options{Size: int64(c.Sum.Length)})
	if err != nil {
		return none, errFarFull
	}
	err = h.copyTo(ctx, c, &v, targets[0]) // Conflict, until a damaged copy there is dropped
	if errors.Is(err, honeyant.Exist) && fc.s.zones.evict(ctx, m, c, targets[0]) {
		err = h.copyTo(ctx, c, &v, targets[0])
	}
	if err != nil {
		return none, err
	}
	return v.sources[len(v.sources)-1], nil
}

// pointState runs operations on the private copy of the state from which a recovery point is made.
type pointState struct {
	mu  sync.Mutex // one operation at a time
	db  kv.DB
	env meta.Env
}

func newPast(db kv.DB, m *honeyant.Map) *pointState {
	return &pointState{db: db, env: meta.Env{Level: wire.LevelOf(m)}}
}

// Do implements meta.Doer.
func (p *pointState) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	reply, changes, err := meta.Eval(p.db, p.env, op)
	if err = cmp.Or(err, ctx.Err()); err != nil || changes.Len() == 0 {
		return reply, err
	}
	return reply, p.db.Apply(changes)
}
