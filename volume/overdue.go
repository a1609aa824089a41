package volume

import (
	"context"
	"slices"
	"sync"
	"time"
)

// overdue has the writebacks for which a call has waited in vain. They are still stored later. The
// program may have held a lock, so no other machine gets one of this machine's locks before that.
// Safe for concurrent use.
type overdue struct {
	mu   sync.Mutex
	list []*writeback
}

// add notes a writeback, unless its writers relied on no lock.
func (od *overdue) add(w *writeback) {
	w.in.mu.Lock()
	locked := w.in.locks > 0 || w.in.authors.Locking()
	w.in.mu.Unlock()
	od.mu.Lock()
	defer od.mu.Unlock()
	od.list = slices.DeleteFunc(od.list, (*writeback).ended)
	if locked && !slices.Contains(od.list, w) {
		od.list = append(od.list, w)
	}
}

// await waits until all of them are committed or lost.
func (od *overdue) await(ctx context.Context) error {
	od.mu.Lock()
	od.list = slices.DeleteFunc(od.list, (*writeback).ended)
	list := slices.Clone(od.list)
	od.mu.Unlock()
	for _, w := range list {
		if err := w.await(ctx); err != nil {
			return err
		}
	}
	return nil
}

// beforeUnlock commits what must not arrive after another machine has got a lock: the overdue
// writebacks, and the files that holders of locks have closed. Their leases may be lost any time.
func (wr *writer) beforeUnlock(ctx context.Context) error {
	var closed []*writeback
	for _, in := range wr.inodes.written() {
		in.mu.Lock()
		if in.authors.Locking() && in.log == nil && !in.orphaned && in.writers.Load() == 0 {
			if w := wr.startWriteback(in); w != nil {
				closed = append(closed, w)
			}
		}
		in.mu.Unlock()
	}
	for _, w := range closed {
		if err := w.await(ctx); err != nil {
			return err
		}
	}
	return wr.overdue.await(ctx)
}

// makeOverdue lets no bytes that are uncommitted now overwrite another machine's.
func (wr *writer) makeOverdue() {
	for _, in := range wr.inodes.written() {
		in.mu.Lock()
		wr.startWriteback(in)
		for _, w := range in.queue.list {
			w.due = time.Now()
		}
		in.noteContent()
		in.mu.Unlock()
	}
}
