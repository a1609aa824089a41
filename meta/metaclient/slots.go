package metaclient

import (
	"context"
	"sync"

	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
)

// slotTable hands out the session's slots, in rotation. It hands out none while a slot is
// abandoned, because a change whose caller has gone must not run after a later one (W7). Retries of
// Busy changes get at most three quarters of the slots, so that other changes find one.
type slotTable struct {
	free    chan struct{} // one token per free slot
	again   chan struct{} // one token per Busy change that has a slot
	mu      sync.Mutex    // guards below
	busy    [meta.MaxSlots]bool
	seq     [meta.MaxSlots]uint64
	last    int                 // the slot that was taken last
	left    map[uint32]struct{} // abandoned: busy, but the caller has gone
	settled chan struct{}       // closed when left becomes empty; nil if nobody waits for that
}

func newSlotTable() *slotTable {
	t := &slotTable{free: make(chan struct{}, meta.MaxSlots), again: make(chan struct{}, meta.MaxSlots*3/4), left: map[uint32]struct{}{}}
	for range meta.MaxSlots {
		t.free <- struct{}{}
	}
	return t
}

// take waits for a free slot and returns it with its next seq. again marks the retry of a Busy
// change; the caller must then call next when that attempt ends.
func (t *slotTable) take(ctx context.Context, over <-chan struct{}, again bool) (slot uint32, seq uint64, ok bool) {
	if again {
		select {
		case t.again <- struct{}{}:
			defer func() {
				if !ok {
					t.next()
				}
			}()
		case <-ctx.Done():
			return 0, 0, false
		case <-over:
			return 0, 0, false
		}
	}
	select {
	case <-t.free:
	case <-ctx.Done():
		return 0, 0, false
	case <-over:
		return 0, 0, false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for len(t.left) > 0 {
		if t.settled == nil {
			t.settled = make(chan struct{})
		}
		settled := t.settled
		t.mu.Unlock()
		select {
		case <-settled:
		case <-ctx.Done():
		case <-over:
		}
		t.mu.Lock()
		if len(t.left) > 0 && (ctx.Err() != nil || wait.Over(over)) {
			t.free <- struct{}{}
			return 0, 0, false
		}
	}
	for n := range t.busy { // rotate, so that replies stay at the leader for Resume
		if i := (t.last + 1 + n) % len(t.busy); !t.busy[i] {
			t.busy[i], t.last = true, i
			t.seq[i]++
			return uint32(i), t.seq[i], true
		}
	}
	panic("remote: a token without a free slot")
}

// hold reserves a specific slot. The table must not be in use yet.
func (t *slotTable) hold(slot uint32) {
	<-t.free
	t.busy[slot] = true
}

// next lets another Busy change take a slot.
func (t *slotTable) next() { <-t.again }

// leave marks a slot as abandoned: its caller has gone, and the outcome is unknown.
func (t *slotTable) leave(slot uint32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.left[slot] = struct{}{}
}

// give frees a slot whose outcome is known.
func (t *slotTable) give(slot uint32) {
	t.mu.Lock()
	t.busy[slot] = false
	delete(t.left, slot)
	if len(t.left) == 0 && t.settled != nil {
		close(t.settled)
		t.settled = nil
	}
	t.mu.Unlock()
	t.free <- struct{}{}
}

// used returns how many slots are busy.
func (t *slotTable) used() int { return meta.MaxSlots - len(t.free) }
