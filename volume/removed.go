package volume

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/util/wait"
)

// recentlyRemoved remembers the latest files that lost their last name through this volume. A
// program that had already looked up such a name gets NotExist, as on a local disk, instead of
// Stale. It is safe for concurrent use.
type recentlyRemoved struct {
	next atomic.Uint32
	inos [1024]atomic.Uint64 // a ring; inode numbers are never reused

	underway atomic.Int32 // calls that may have deleted a file, and do not know yet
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

const (
	// removalWait outlasts the retry of a call whose reply was lost.
	removalWait = 5 * time.Second
	removalPoll = 20 * time.Millisecond
)

// await waits up to removalWait until the volume knows all files that it has deleted.
func (r *recentlyRemoved) await(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, removalWait)
	defer cancel()
	for r.underway.Load() > 0 && wait.For(ctx, removalPoll) == nil {
	}
}

// gone reports whether an error says that the inode no longer exists.
func gone(err error) bool {
	kind := honeyant.KindOf(err)
	return kind == honeyant.NotExist || kind == honeyant.Stale
}
