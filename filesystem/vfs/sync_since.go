package vfs

// A program that never calls fsync may still tell a person that an upload is saved. Whoever passes
// that answer on can make it true: it takes a mark before the work, and syncs since that mark
// afterwards. The sync succeeds only if every file that was closed in between is durable. It does
// not wait for files that were closed before or are only kept open, such as a database's.

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/honeyant/honeyant"
)

// syncMarks numbers the marks of one volume. It is safe for concurrent use.
type syncMarks struct {
	life uint64 // random, so that the next daemon has another
	last atomic.Uint64
}

const markFormat = "%x-%x-%x" // life, number, losses so far

var errLostSinceMark = errors.New("this machine has lost writes or locks meanwhile, or its daemon has restarted")

// noteClose notes that a writer of the file has closed it, or may close it without a call.
// Of two writers at once, the slower must not take the other's later mark back.
func (m *syncMarks) noteClose(in *inode) {
	last := m.last.Load()
	for was := in.closedAfter.Load(); was < last && !in.closedAfter.CompareAndSwap(was, last); {
		was = in.closedAfter.Load()
	}
}

// mark answers record.XattrSyncMark.
func (wr *writer) mark() []byte {
	return fmt.Appendf(nil, markFormat, wr.marks.life, wr.marks.last.Add(1), wr.losses.Count())
}

// syncSince answers record.XattrSyncSince.
func (wr *writer) syncSince(ctx context.Context, mark string) error {
	const op = "volume.SyncSince"
	var life, number, losses uint64
	if _, err := fmt.Sscanf(mark, markFormat, &life, &number, &losses); err != nil {
		return honeyant.E(op, honeyant.Invalid, mark, err)
	}
	ctx, cancel := wr.o.within(ctx)
	defer cancel()
	var last []*writeback
	for _, in := range wr.inodes.written() {
		if in.closedAfter.Load() < number {
			continue
		}
		in.mu.Lock()
		if !in.orphaned && !in.allLogged() {
			last = append(last, wr.startWriteback(in))
		}
		in.mu.Unlock()
	}
	for _, w := range last {
		if w == nil {
			continue
		}
		wr.packer.hurry(w.in)
		if err := w.await(ctx); err != nil {
			return fault(ctx, op, "", err)
		}
	}
	if err := wr.state.Flush(ctx); err != nil {
		return fault(ctx, op, "", err)
	}
	if life != wr.marks.life || losses != wr.losses.Count() {
		return honeyant.E(op, honeyant.Unavailable, "", errLostSinceMark)
	}
	return nil
}
