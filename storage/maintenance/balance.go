package maintenance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/placement"
)

const (
	balanceBegin = 0.05            // chunks begin to move when the fullest store is fuller than the emptiest by so much of its room,
	balanceEnd   = 0.025           // and no chunk moves for less than this
	balanceSlice = 5 * time.Second // of work between two looks at what the stores hold, unless it is paced
	balanceRest  = time.Hour       // until all are looked at again when none could move
	balanceRetry = time.Minute     // instead, if a move has failed
)

// balancer moves chunks from full stores to empty ones until all are filled in proportion to their
// room. A new machine fills by it. All fields belong to the goroutine of its job.
type balancer struct {
	s      *Service
	after  honeyant.ChunkID // how far the chunks were gone through
	moved  uint64           // in this pass
	missed bool             // a move of this pass has failed, or found its chunk changed
	until  time.Time        // nothing could be moved: rest, unless
	shape  string           // the conditions change
	speed  speed

	fills map[honeyant.StoreID]*fill
}

// fill is how full a store is: as it told last, and what was moved since.
type fill struct {
	used, room int64 // bytes; room is what it has and what it can still take
	told       int64 // used, as the map had it
}

func (f *fill) part() float64 { return float64(f.used) / float64(max(f.room, 1)) }

// BalanceState tells how far it is.
type BalanceState struct {
	Left int64         // bytes to be moved; 0: all stores are filled in proportion, or as well as copies and policies allow
	ETA  time.Duration // 0: not known
}

// step moves chunks that lie on the fuller stores, for a while.
func (b *balancer) step(ctx context.Context, p *worker.Pace) (more bool, err error) {
	m := b.s.o.Map()
	if m == nil || !b.calm(m) || !b.uneven(m) {
		b.tell(0)
		return false, nil
	}
	fresh, end := b.after.IsZero(), true
	if fresh {
		b.moved, b.missed = 0, false
	}
	if !fresh || b.hopeful(m) {
		if end, err = b.slice(ctx, m, p); err != nil {
			return false, err
		}
	}
	if end {
		if b.after = (honeyant.ChunkID{}); b.moved == 0 {
			rest := balanceRest
			if b.missed {
				rest = balanceRetry
			}
			b.until, b.shape = time.Now().Add(rest), b.conditions(m)
			b.tell(0)
			return false, nil
		}
	}
	b.tell(b.left())
	return true, nil
}

// hopeful reports whether any kind of chunk can move. If none can, no chunk need be read.
func (b *balancer) hopeful(m *honeyant.Map) bool {
	ks := b.s.heal.kinds.Load()
	return ks == nil || slices.ContainsFunc(ks.all(), func(k counted) bool {
		c := k.like
		c.Sum.Length = uint32(k.bytes / k.count)
		_, _, ok := b.better(m, &c)
		return ok
	})
}

// move is one chunk on its way.
type move struct {
	chunk    *meta.ChunkInfo
	after    honeyant.ChunkID // the chunk before it
	from, to honeyant.StoreID
	now      []record.ReplicaInfo // where it is afterwards
	err      error
}

// slice goes on through the chunks, and moves many at once. It reports whether it saw the last one.
func (b *balancer) slice(ctx context.Context, m *honeyant.Map, p *worker.Pace) (end bool, err error) {
	limit := balanceSlice
	if p.Rests() {
		limit = pacedSlice
	}
	recall, stop := context.WithTimeout(ctx, limit)
	defer stop()
	began, done, running, bytes := time.Now(), make(chan *move, healAtOnce), 0, int64(0)
	var recalled []honeyant.ChunkID
	book := func() {
		mv := <-done
		running--
		b.plan(mv, -1)
		size := int64(mv.chunk.Sum.Length)
		switch {
		case errors.Is(mv.err, errRecalled):
			recalled = append(recalled, mv.after)
		case mv.err != nil:
			b.missed = true
			err = cmp.Or(err, mv.err)
			stop()
		case mv.now == nil:
			b.missed = true
		default:
			b.shift(mv.chunk.Replicas, -size)
			b.shift(mv.now, size)
			b.moved, bytes = b.moved+1, bytes+size
			p.Count("moved", 1)
		}
	}
	for !end && recall.Err() == nil && b.calm(m) {
		r, failed := meta.Do(ctx, b.s.o.Meta, &meta.ListChunks{Volume: b.s.o.Volume, After: b.after, Limit: healAtOnce})
		if failed != nil {
			err = failed
			break
		}
		end = r.EOF || len(r.Chunks) == 0
		for i := range r.Chunks {
			for running == healAtOnce || len(done) > 0 {
				book()
			}
			if recall.Err() != nil {
				end = false
				break
			}
			mv, ok := &move{chunk: &r.Chunks[i], after: b.after}, false
			b.after = mv.chunk.ID
			if mv.from, mv.to, ok = b.better(m, mv.chunk); ok {
				b.plan(mv, 1)
				running++
				go func() { // book waits for it
					mv.now, mv.err = b.move(onTrip(ctx, rankMove, recall.Done()), m, mv.chunk, mv.to)
					done <- mv
				}()
			}
		}
	}
	for running > 0 {
		book()
	}
	if len(recalled) > 0 {
		b.after, end = slices.MinFunc(recalled, compareIDs), false
	}
	if bytes > 0 {
		b.speed.add(float64(bytes), time.Since(began))
	}
	return end, err
}

// plan counts a move as done while it runs (sign 1), so that those after it do not overshoot.
func (b *balancer) plan(mv *move, sign int64) {
	b.fills[mv.from].used -= sign * int64(mv.chunk.Sum.Length)
	b.fills[mv.to].used += sign * int64(mv.chunk.Sum.Length)
}

// conditions describes what decides whether chunks can move.
func (b *balancer) conditions(m *honeyant.Map) string {
	text := fmt.Sprint(shapeOf(m), b.s.o.Policies(), b.s.throttled(m))
	for _, s := range m.Stores {
		text += fmt.Sprintf(" %.2g", float64(s.Capacity)) // rounded: it may follow a shared disk
	}
	return text
}

// calm reports whether nothing more urgent is to be done: healing and draining come first, and
// choose their stores by room.
func (b *balancer) calm(m *honeyant.Map) bool {
	st := b.s.State()
	for _, left := range st.Draining {
		if left > 0 {
			return false
		}
	}
	return st.Current(m) && st.Short+st.Lost+st.Pending == 0 && !b.s.keep.blocksDrops()
}

// uneven records what the stores hold, and reports whether chunks should move.
func (b *balancer) uneven(m *honeyant.Map) bool {
	if time.Now().Before(b.until) && b.conditions(m) == b.shape {
		return false
	}
	if b.fills == nil {
		b.fills = map[honeyant.StoreID]*fill{}
	}
	least, most := 1.0, 0.0
	for _, s := range m.Stores {
		if s.IsBucket() || s.Far || !s.Takes() || !m.StoreUp(s.ID) || s.Used+s.Available <= 0 {
			delete(b.fills, s.ID)
			continue
		}
		f := b.fills[s.ID]
		if f == nil || f.told != s.Used {
			f = &fill{used: s.Used, told: s.Used}
			b.fills[s.ID] = f
		}
		f.room = s.Used + max(s.Available, 0)
		least, most = min(least, f.part()), max(most, f.part())
	}
	threshold := balanceBegin
	if b.moved > 0 || b.after != (honeyant.ChunkID{}) {
		threshold = balanceEnd // what was begun is ended
	}
	if most-least > threshold {
		return true
	}
	b.after, b.moved = honeyant.ChunkID{}, 0
	return false
}

// left returns how many bytes lie on stores that are fuller than all together.
func (b *balancer) left() (bytes int64) {
	var used, room int64
	for _, f := range b.fills {
		used, room = used+f.used, room+f.room
	}
	for _, f := range b.fills {
		bytes += max(0, f.used-int64(float64(used)/float64(max(room, 1))*float64(f.room)))
	}
	return bytes
}

// better finds the emptiest store that may take the place of the fullest one that has the chunk.
func (b *balancer) better(m *honeyant.Map, c *meta.ChunkInfo) (from, target honeyant.StoreID, ok bool) {
	if c.Count == 0 || c.Policy.Placement == honeyant.PlaceLocal || len(c.Also) > 0 {
		return 0, 0, false // dying, kept where it was written, or bound by several policies
	}
	v := judge(m, c)
	if v.present != v.wanted || v.missing > 0 || len(v.surplus)+len(v.dropping) > 0 {
		return 0, 0, false // that is for the healer
	}
	stores := make([]honeyant.StoreID, 0, len(v.counting))
	for _, r := range v.counting {
		if m.IsBucket(r.Store) {
			continue
		}
		if b.fills[r.Store] == nil {
			return 0, 0, false
		}
		if from == 0 || b.fills[r.Store].part() > b.fills[from].part() {
			from = r.Store
		}
		stores = append(stores, r.Store)
	}
	if from == 0 {
		return 0, 0, false
	}
	throttled := b.s.throttled(m)
	best := b.fills[from].part() - balanceEnd
	zones := placement.Zones(m, stores)
	others := slices.DeleteFunc(stores, func(id honeyant.StoreID) bool { return id == from })
	for _, s := range m.Stores {
		f := b.fills[s.ID]
		if f == nil || f.part() >= best || !v.policy.Allows(&s) || s.Available < int64(c.Sum.Length)+s.Capacity/spareRoom {
			continue
		}
		beside := slices.ContainsFunc(others, func(id honeyant.StoreID) bool {
			o, _ := m.Store(id)
			return o.Node == s.Node
		})
		if !beside && !slices.Contains(throttled, s.ID) && placement.Zones(m, append(slices.Clone(others), s.ID)) >= zones {
			target, best, ok = s.ID, f.part(), true
		}
	}
	return from, target, ok
}

// move makes the copy on target, and lets the healer drop what is too many then: the one on the
// fullest store. It returns the replicas afterwards, or nil if the chunk has changed or gone.
func (b *balancer) move(ctx context.Context, m *honeyant.Map, c *meta.ChunkInfo, target honeyant.StoreID) ([]record.ReplicaInfo, error) {
	v := judge(m, c)
	defer b.s.heal.claim(c.ID)()
	_, err := b.s.heal.send(ctx, c, &v, target)
	switch {
	case changed(err):
		return nil, nil
	case err != nil:
		return nil, err
	}
	if done := b.s.heal.mend(ctx, c.ID); done.err != nil && done.err != errNewStore { // the healer ends that move
		return nil, done.err
	}
	r, err := meta.Do(ctx, b.s.o.Meta, &meta.GetChunk{Volume: b.s.o.Volume, Chunk: c.ID})
	if errors.Is(err, honeyant.NotExist) || err == nil && r.Dead {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return r.Chunk.Replicas, nil
}

// shift notes what the map does not know yet.
func (b *balancer) shift(on []record.ReplicaInfo, bytes int64) {
	for _, r := range on {
		if f := b.fills[r.Store]; f != nil {
			f.used += bytes
		}
	}
}

func (b *balancer) tell(left int64) {
	st := BalanceState{Left: left}
	if left > 0 {
		st.ETA = b.speed.takes(float64(left), b.s.paceOf("balance"))
	}
	b.s.update(func(s *State) { s.Balance = st })
}
