package vfs

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
)

// recentlyRemoved remembers the latest files that lost their last name through this volume. A
// program that had already looked up such a name gets NotExist, as on a local disk, instead of
// Stale. It is safe for concurrent use.
type recentlyRemoved struct {
	next atomic.Uint32
	inos [1024]atomic.Uint64 // a ring; inode numbers are never reused

	underway sync.Map // a channel for each call that may have deleted a file, and does not know yet
}

func (r *recentlyRemoved) note(ino honeyant.Ino) {
	r.inos[r.next.Add(1)%uint32(len(r.inos))].Store(uint64(ino))
}

func (r *recentlyRemoved) has(ino honeyant.Ino) bool {
	for i := range r.inos {
		if r.inos[i].Load() == uint64(ino) {
			return true
		}
	}
	return false
}

// removalWait outlasts the retry of a call whose reply was lost.
const removalWait = 5 * time.Second

// begin notes a call that may delete a file, until end is called.
func (r *recentlyRemoved) begin() (end func()) {
	done := make(chan struct{})
	r.underway.Store(done, nil)
	return func() {
		r.underway.Delete(done)
		close(done)
	}
}

// await waits up to removalWait until the volume knows all files that it has deleted so far.
func (r *recentlyRemoved) await(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, removalWait)
	defer cancel()
	var calls []chan struct{} // later ones must not prolong the wait
	for done := range r.underway.Range {
		calls = append(calls, done.(chan struct{}))
	}
	for _, done := range calls {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}

// settleWait bounds how long removals here delay the error for a file that was deleted elsewhere.
const settleWait = time.Second

// includes is has, but waits for the calls that may have deleted the file. Their effect shows
// before their reply arrives.
func (r *recentlyRemoved) includes(ctx context.Context, ino honeyant.Ino) bool {
	ctx, cancel := context.WithTimeout(ctx, settleWait)
	defer cancel()
	if !r.has(ino) {
		r.await(ctx)
	}
	return r.has(ino)
}

// gone reports whether an error says that the inode no longer exists.
func gone(err error) bool {
	kind := honeyant.KindOf(err)
	return kind == honeyant.NotExist || kind == honeyant.Stale
}
