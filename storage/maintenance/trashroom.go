package maintenance

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// Parts of a store, in per cent.
const (
	// trashRoomFree stays free of further copies while the trash holds data. That yields at 10, and
	// programs need some room in between.
	trashRoomFree = 15
	// smallRepair is a backlog that does not wait. It completes writes and replaces damaged copies,
	// which would never happen in a colony that its trash keeps full.
	smallRepair = 1
)

var errTrashRoom = honeyant.E("maintenance.heal", honeyant.NoSpace, "",
	errors.New("more copies would push deleted files out of the trash; add a machine, or run honeyant trash empty"))

// trashRoom keeps further copies of files from costing deleted files their last one (J14). The zero
// value is ready, and safe for concurrent use.
type trashRoom struct {
	mu     sync.Mutex
	unseen map[honeyant.StoreID]*unseenBytes
	wanted map[honeyant.StoreID]time.Time // when a chunk that is at risk was last refused
}

// unseenBytes are copies to one store that the map may not show yet.
type unseenBytes struct {
	running int64
	ended   []loan // one for each second
}

func (u *unseenBytes) sum() int64 {
	u.ended = slices.DeleteFunc(u.ended, func(l loan) bool { return time.Since(l.at) > reclaimTime })
	sum := u.running
	for _, l := range u.ended {
		sum += int64(l.bytes)
	}
	return sum
}

// begin counts a copy, and returns all that is unseen with it.
func (r *trashRoom) begin(store honeyant.StoreID, length uint32) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.unseen == nil {
		r.unseen, r.wanted = map[honeyant.StoreID]*unseenBytes{}, map[honeyant.StoreID]time.Time{}
	}
	if r.unseen[store] == nil {
		r.unseen[store] = &unseenBytes{}
	}
	r.unseen[store].running += int64(length)
	return r.unseen[store].sum()
}

func (r *trashRoom) end(store honeyant.StoreID, length uint32, tried bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	u := r.unseen[store]
	u.running -= int64(length)
	if !tried {
		return
	}
	if len(u.ended) == 0 || time.Since(u.ended[len(u.ended)-1].at) > time.Second {
		u.ended = append(u.ended, loan{at: time.Now()})
	}
	u.ended[len(u.ended)-1].bytes += int(length)
}

func (r *trashRoom) want(store honeyant.StoreID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.wanted[store] = time.Now()
}

// RoomWanted lists the stores on which a repair waits for the trash.
func (s *Service) RoomWanted() []honeyant.StoreID {
	r := &s.heal.room
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.wanted, func(_ honeyant.StoreID, at time.Time) bool { return time.Since(at) > retryMost })
	return slices.Sorted(maps.Keys(r.wanted))
}

// admit refuses a copy that would make the trash yield. Otherwise call done after the copy.
func (h *healer) admit(ctx context.Context, c *meta.ChunkInfo, v *chunkPlan, target honeyant.StoreID) (done func(), err error) {
	m := h.s.o.Map() // that of the verdict has aged in the queue
	if m == nil {
		return nil, honeyant.E("maintenance.heal", honeyant.NotLeader, "", nil)
	}
	store, _ := h.s.o.Reserve.Hide(m).Store(target)
	free := store.Available - h.room.begin(target, c.Sum.Length)
	if free < store.Capacity/100*trashRoomFree && h.canWait(m, v, &store) {
		var trash *record.Amount
		trash, err = meta.Do(ctx, h.s.o.Meta, &meta.TrashRoom{Volume: h.s.o.Volume})
		if err == nil && trash.Bytes > 0 {
			err = errTrashRoom
			if len(v.safe) < v.wanted && !slices.Contains(v.sources, v.far) {
				h.room.want(target)
			}
		}
	}
	if err != nil {
		h.room.end(target, c.Sum.Length, false)
		return nil, err
	}
	return func() { h.room.end(target, c.Sum.Length, true) }, nil
}

// canWait reports whether a copy matters less than the trash.
func (h *healer) canWait(m *honeyant.Map, v *chunkPlan, target *honeyant.Store) bool {
	switch {
	case target.IsBucket() || target.Far: // the trash does not yield to these
		return false
	case v.missing == 0: // balancing relieves a fuller store
		return len(v.wider) > 0
	case len(v.safe) == 0 && !slices.Contains(v.sources, v.far): // its last copy is on a failing disk
		return false
	}
	st := h.s.State()
	return !st.Current(m) || st.PendingBytes > target.Capacity/100*smallRepair
}
