package vfs

// Whoever waits for many files must not wait for one whose stores are away. A writeback learns that
// from its lane, so it is known also of those that are queued and have not been tried.

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
)

// enter moves the writeback with its buffers to a lane. in.mu is held.
func (w *writeback) enter(l *lane) {
	if w.lane.Load() == l {
		return
	}
	w.leaveLane()
	l.join()
	l.line.Add(w.load())
	w.lane.Store(l)
	if !w.told && !w.stuck {
		l.backlog.Set(&w.item, w.since, w.bytes)
	}
	for _, r := range w.runs {
		l.memory.Adopt(r.Buf)
	}
}

// follow is enter for an upload that has fetched the policy.
func (w *writeback) follow(l *lane) {
	w.in.mu.Lock()
	defer w.in.mu.Unlock()
	w.enter(l)
}

// leaveBacklog lets the writeback throttle no writer any more. in.mu is held.
func (w *writeback) leaveBacklog() {
	if l := w.lane.Load(); l != nil {
		l.backlog.Done(&w.item)
	}
}

// leaveLane undoes enter. in.mu is held.
func (w *writeback) leaveLane() {
	w.leaveBacklog()
	if l := w.lane.Swap(nil); l != nil {
		l.line.Remove(w.load())
		l.leave()
	}
}

// inline reports whether the writeback needs no chunk.
func (w *writeback) inline() bool { return w.runs.End() <= honeyant.InlineLimit }

// stalled reports whether the writeback waits for stores that its policy lacks, or for an earlier
// one of its file that does. That holds from a failed attempt under that policy until the next
// success. It takes no lock.
func (w *writeback) stalled() bool { return w.failingLane() != nil }

// failingLane returns the lane that stalls the writeback, or nil.
func (w *writeback) failingLane() *lane {
	for ; w != nil; w = w.ahead.Load() {
		if l := w.lane.Load(); l != nil && l.failing.Load() && w.storing.Load() && !w.inline() {
			return l
		}
	}
	return nil
}

// heldUp is stalled, but also true while the stores hang or are very slow.
func (w *writeback) heldUp() bool {
	for ; w != nil; w = w.ahead.Load() {
		if l := w.lane.Load(); l != nil && l.held.Load() && w.storing.Load() && !(w.inline() && l.failing.Load()) {
			return true
		}
	}
	return false
}

// stallPoll is how often awaitUnless looks at the lane.
const stallPoll = 50 * time.Millisecond

// awaitUnless is await, but gives up once waits is true. That is stalled or heldUp.
func (w *writeback) awaitUnless(ctx context.Context, waits func(*writeback) bool) (ended bool, err error) {
	ctx, cancel := session.Bounded(ctx, w.in.t.o.Deadline)
	defer cancel()
	for !w.ended() && !waits(w) {
		select {
		case <-w.done:
		case <-time.After(stallPoll):
		case <-ctx.Done():
			return false, context.Cause(ctx)
		}
	}
	return w.ended(), nil
}
