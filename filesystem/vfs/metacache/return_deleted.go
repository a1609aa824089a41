package metacache

import (
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/wait"
)

// gatherDeleted is how long the lease on a single deleted inode waits for others. A program that
// deletes a file for each fsync, as SQLite does, would otherwise cost the leader a call each time.
const gatherDeleted = 100 * time.Millisecond

// returnDeleted gives back the leases on the inodes that a flush has deleted.
func (rt *returner) returnDeleted(s *session.Session, inos []honeyant.Ino) {
	if len(inos) != 1 {
		rt.returnLeasesAsync(s, inos, func() { rt.cache.leasesReturned(inos) })
		return
	}
	rt.mu.Lock()
	first := rt.deleted[s] == nil
	rt.deleted[s] = append(rt.deleted[s], inos[0])
	rt.mu.Unlock()
	if first {
		rt.o.Start(func() { rt.returnGathered(s) }) // if the volume is closing, so is the session
	}
}

func (rt *returner) returnGathered(s *session.Session) {
	if wait.For(rt.o.Context, gatherDeleted) != nil {
		return
	}
	rt.mu.Lock()
	inos := rt.deleted[s]
	delete(rt.deleted, s)
	rt.mu.Unlock()
	rt.returnLeases(s, inos)
	rt.cache.leasesReturned(inos)
}
