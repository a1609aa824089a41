package vfs

import (
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
)

// flusher is the state of writer.runFlusher, which starts the writeback of bytes that have been
// dirty for Options.FlushInterval.
type flusher struct {
	wake      chan struct{} // capacity 1: wake-ups coalesce
	idle      atomic.Bool
	sent      atomic.Int64 // number of inodes in the last batch
	relieving atomic.Bool
	last      atomic.Int64 // time of the last batch, in Unix nanoseconds
}

// quiet reports whether no large batch was started recently. A new writeback then probably has no
// others to share a chunk with.
func (fl *flusher) quiet() bool {
	return fl.sent.Load() < fewWritebacks || time.Since(time.Unix(0, fl.last.Load())) > quietTime
}

const (
	fewWritebacks = 8
	quietTime     = 100 * time.Millisecond
)

// noteBatch records that the writebacks of n inodes start together.
func (fl *flusher) noteBatch(n int64) {
	fl.sent.Store(n)
	fl.last.Store(time.Now().UnixNano())
}

// noticeDirty is called when an inode becomes dirty.
func (fl *flusher) noticeDirty() {
	if fl.idle.CompareAndSwap(true, false) {
		wait.Wake(fl.wake)
	}
}
