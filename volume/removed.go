package volume

import (
	"sync/atomic"

	"github.com/honeyant/honeyant"
)

// recentlyRemoved remembers the latest files that lost their last name through this volume. A
// program that had already looked up such a name gets NotExist, as on a local disk, instead of
// Stale. It is safe for concurrent use.
type recentlyRemoved struct {
	next atomic.Uint32
	inos [1024]atomic.Uint64 // a ring; inode numbers are never reused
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
