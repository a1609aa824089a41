package metacache

import (
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// Held state takes memory, and each lease takes room at the leader. So the least recently used
// state is dropped in the background. An inode is never dropped while the journal needs it or a
// program uses it. Such an inode can only be returned, as after a recall.

const (
	// maxOverBudget is how many times Options.Memory a directory may take while a program fills it.
	// Without its lease each new file costs a commit.
	maxOverBudget = 4
	// restingOverBudget is that limit once nothing has changed for restTime.
	restingOverBudget = 2
	restTime          = 2 * time.Second
	// maxHeld bounds the inodes held exclusively.
	maxHeld = 12 << 10
	// lockBatch is how many inodes are dropped per acquisition of the lock, which blocks the
	// programs' changes.
	lockBatch = 64
	// The leases on idle open files are returned once there are manyOpen of them.
	manyOpen = 1024
)

// evictor keeps the held state within Options.Memory.
type evictor struct {
	o        *Options
	mu       *syncx.SpinMutex // the State's lock
	journal  *journal
	held     *heldInodes
	cache    *cache
	watchers *watchers
	returner *returner
	running  syncx.Turn // of the eviction in the background
}

// over reports whether the held state exceeds a multiple of its limits.
func (ev *evictor) over(s *session.Session, times int) bool {
	ev.mu.Lock()
	defer ev.mu.Unlock()
	return ev.held.owner == s && (ev.held.shadow.Bytes() > int64(times)*ev.o.Memory || ev.held.shadow.Len() > times*maxHeld)
}

// start evicts in the background. Dropping thousands of inodes takes about 0.1 s, and each fsync
// would wait for that. It blocks only if the programs have outrun the previous eviction.
func (ev *evictor) start(s *session.Session) {
	if !ev.over(s, 1) || len(ev.running) > 0 && !ev.over(s, 2) || ev.running.Take(ev.o.Context) != nil {
		return
	}
	if !ev.o.Start(func() { defer ev.running.Give(); ev.evict(s) }) {
		ev.running.Give()
	}
}

// evict drops the least recently used state if too much is held. It drops extents first, since they
// can be fetched again. Then it drops whole inodes and returns their leases.
func (ev *evictor) evict(s *session.Session) {
	if !ev.over(s, 1) {
		return
	}
	ev.evictExtents(s)
	defer ev.evictDirectories(s, maxOverBudget)
	gone := ev.evictInodes(s)
	ev.evictOpen(s)
	if len(gone) == 0 {
		return
	}
	ev.watchers.Invalidate(gone, Evicted)
	ev.returner.returnLeasesAsync(s, gone, func() {
		ev.cache.leasesReturned(gone)
		ev.mu.Lock()
		ev.held.clearReturning(gone)
		ev.mu.Unlock()
	})
}

func (ev *evictor) evictExtents(s *session.Session) {
	ev.mu.Lock()
	defer ev.mu.Unlock()
	if ev.held.shadow.Bytes() <= ev.o.Memory/2 {
		return
	}
	for some := range slices.Chunk(ev.held.shadow.ByUse(), lockBatch) {
		if ev.held.owner != s || ev.held.shadow.Bytes() <= ev.o.Memory/2 {
			return
		}
		for _, ino := range some {
			// Drop only extents without pending changes, which can be fetched from the leader.
			// Small files are evicted whole instead. Without a lease their extents come with
			// listing pages, but with one each costs a request.
			if ev.journal.pending[ino] == 0 && (ev.held.shadow.Size(ino) > meta.SmallFile || ev.o.Files.InUse(ino)) {
				ev.held.shadow.DropExtents(ino)
			}
		}
		ev.mu.Unlock()
		ev.mu.Yield()
		ev.mu.Lock()
	}
}

// evictInodes drops up to half of the inodes if too much is still held, and returns them.
func (ev *evictor) evictInodes(s *session.Session) (gone []honeyant.Ino) {
	for some := range slices.Chunk(ev.idle(s), lockBatch) {
		ev.mu.Yield()
		gone = append(gone, ev.cache.handOver(func() []honeyant.Ino { return ev.evictIdle(s, some) })...)
	}
	return gone
}

// evictOpen returns the leases on the least recently used open files, if many of them keep the held
// state over its limits. Otherwise each flush would start another eviction, in vain.
func (ev *evictor) evictOpen(s *session.Session) {
	if !ev.over(s, 1) {
		return
	}
	var files []lease.OpenFile
	ev.mu.Lock()
	old := ev.held.shadow.ByUse()
	for _, ino := range old[:len(old)/2] {
		if ev.held.shadow.Holds(ino) && !ev.journal.needs(ino) && ev.o.Files.IsOpen(ino) {
			files = append(files, lease.OpenFile{Volume: ev.o.Volume, Ino: ino})
		}
	}
	ev.mu.Unlock()
	if len(files) >= manyOpen {
		ev.returner.startReturn(s, files)
	}
}

// idle lists the inodes to drop.
func (ev *evictor) idle(s *session.Session) []honeyant.Ino {
	ev.mu.Lock()
	defer ev.mu.Unlock()
	if ev.held.owner != s {
		return nil
	}
	ev.held.shadow.Sweep()
	if ev.held.shadow.Bytes() <= ev.o.Memory*3/4 && ev.held.shadow.Len() <= maxHeld {
		return nil
	}
	old := ev.held.shadow.ByUse()
	return slices.DeleteFunc(old[:len(old)/2], ev.needed)
}

// needed reports whether an inode must stay held. mu is held.
func (ev *evictor) needed(ino honeyant.Ino) bool {
	return ev.journal.needs(ino) || ev.o.Files.InUse(ino)
}

// evictIdle drops those inodes that nobody uses, and returns them. mu is held.
func (ev *evictor) evictIdle(s *session.Session, inos []honeyant.Ino) (gone []honeyant.Ino) {
	for _, ino := range inos {
		if ev.held.owner == s && !ev.needed(ino) {
			ev.held.shadow.Drop(ino)
			delete(ev.held.base, ino)
			ev.held.returning[ino]++
			ev.held.unreturned[ino]++
			gone = append(gone, ino)
		}
	}
	return gone
}

// evictDirectories returns the leases on all directories if the held state exceeds times *
// Options.Memory. It is needed because evictInodes spares a directory that has just grown, however
// large it is.
func (ev *evictor) evictDirectories(s *session.Session, times int64) {
	var dirs []lease.OpenFile
	ev.mu.Lock()
	if s != nil && ev.held.owner == s && ev.held.shadow.Bytes() > times*ev.o.Memory {
		ev.held.shadow.Inodes(func(ino honeyant.Ino) {
			if ev.held.shadow.IsDir(ino) && ev.held.shadow.Holds(ino) {
				dirs = append(dirs, lease.OpenFile{Volume: ev.o.Volume, Ino: ino})
			}
		})
	}
	ev.mu.Unlock()
	if len(dirs) > 0 {
		ev.returner.startReturn(s, dirs)
	}
}
