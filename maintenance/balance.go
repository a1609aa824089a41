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
	"github.com/honeyant/honeyant/placement"
)

const (
	balanceBegin = 0.05            // chunks begin to move when the fullest store is fuller than the emptiest by so much of its room,
	balanceEnd   = 0.025           // and no chunk moves for less than this
	balancePage  = 256             // chunks looked at in one step
	balanceSlice = 2 * time.Second // of work between two looks at what the stores hold
	balanceRest  = time.Hour       // until all are looked at again when none could move
)

// balancer moves chunks from full stores to empty ones until all are filled in proportion to their
// room. A new machine fills by it. All fields belong to the goroutine of its job.
type balancer struct {
	s     *Service
	after honeyant.ChunkID // how far the chunks were gone through
	moved uint64           // in this pass
	until time.Time        // nothing could be moved: rest, unless
	shape string           // the conditions change
	rate  float64          // bytes a second, rests included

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

// step goes through a page of chunks and moves those that lie on the fuller stores.
func (b *balancer) step(ctx context.Context, p *worker.Pace) (more bool, err error) {
	m := b.s.o.Map()
	if m == nil || !b.calm(m) || !b.uneven(m) {
		b.tell(0)
		return false, nil
	}
	r, err := meta.Do(ctx, b.s.o.Meta, &meta.ListChunks{Volume: b.s.o.Volume, After: b.after, Limit: balancePage})
	if err != nil {
		return false, err
	}
	began, bytes := time.Now(), int64(0)
	for i := range r.Chunks {
		c := &r.Chunks[i]
		b.after = c.ID
		target, ok := b.better(m, c)
		if !ok {
			continue
		}
		if err := b.move(ctx, m, c, target); err != nil {
			return false, err
		}
		b.moved++
		bytes += int64(c.Sum.Length)
		p.Count("moved", 1)
		if err := p.Wait(ctx); err != nil {
			return false, err
		}
		if time.Since(began) > balanceSlice {
			break // the map has newer sizes by now
		}
	}
	if took := time.Since(began).Seconds(); bytes > 0 && took > 0 {
		b.rate = cmp.Or(b.rate, float64(bytes)/took)*0.9 + float64(bytes)/took*0.1
	}
	if len(r.Chunks) == 0 || r.EOF && b.after == r.Chunks[len(r.Chunks)-1].ID {
		if b.moved == 0 {
			b.until, b.shape, b.after = time.Now().Add(balanceRest), b.conditions(m), honeyant.ChunkID{}
			b.tell(0)
			return false, nil
		}
		b.after, b.moved = honeyant.ChunkID{}, 0
	}
	b.tell(b.left())
	return true, nil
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
	return st.Current(m) && st.Short+st.Lost+st.Pending == 0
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
func (b *balancer) better(m *honeyant.Map, c *meta.ChunkInfo) (target honeyant.StoreID, ok bool) {
	if c.Count == 0 || c.Policy.Placement == honeyant.PlaceLocal || len(c.Also) > 0 {
		return 0, false // dying, kept where it was written, or bound by several policies
	}
	v := judge(m, c)
	if v.present != v.wanted || v.missing > 0 || len(v.surplus)+len(v.dropping) > 0 {
		return 0, false // that is for the healer
	}
	stores := make([]honeyant.StoreID, 0, len(v.counting))
	var from honeyant.StoreID
	for _, r := range v.counting {
		if m.IsBucket(r.Store) {
			continue
		}
		if b.fills[r.Store] == nil {
			return 0, false
		}
		if from == 0 || b.fills[r.Store].part() > b.fills[from].part() {
			from = r.Store
		}
		stores = append(stores, r.Store)
	}
	if from == 0 {
		return 0, false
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
	return target, ok
}

// move makes the copy on target, and lets the healer drop what is too many then: the one on the
// fullest store.
func (b *balancer) move(ctx context.Context, m *honeyant.Map, c *meta.ChunkInfo, target honeyant.StoreID) error {
	v := judge(m, c)
	defer b.s.heal.claim(c.ID)()
	err := b.s.heal.copyTo(ctx, c, &v, target)
	switch {
	case changed(err):
		return nil
	case err != nil:
		return err
	}
	if done := b.s.heal.mend(ctx, task{id: c.ID}); done.err != nil {
		return done.err
	}
	r, err := meta.Do(ctx, b.s.o.Meta, &meta.GetChunk{Volume: b.s.o.Volume, Chunk: c.ID})
	if errors.Is(err, honeyant.NotExist) || err == nil && r.Dead {
		return nil
	} else if err != nil {
		return err
	}
	size := int64(c.Sum.Length)
	b.shift(c.Replicas, -size)
	b.shift(r.Chunk.Replicas, size)
	return nil
}

// shift notes what the map does not know yet.
func (b *balancer) shift(on []meta.ReplicaInfo, bytes int64) {
	for _, r := range on {
		if f := b.fills[r.Store]; f != nil {
			f.used += bytes
		}
	}
}

func (b *balancer) tell(left int64) {
	st := BalanceState{Left: left}
	if left > 0 && b.rate > 0 {
		st.ETA = time.Duration(float64(left) / b.rate * float64(time.Second))
	}
	b.s.update(func(s *State) { s.Balance = st })
}
