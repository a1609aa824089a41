package metacache

import (
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta/lease"
	keys "github.com/honeyant/honeyant/meta/record"
)

// If each recall were obeyed at once, machines that change the same inode would pass its lease back
// and forth for every change. So a lease that is still in use stays for a turn. That ends at most
// turnMost after the recall. This file also handles lost leases, and lists those to claim from a
// new leader.

// recalled handles a recall: it returns each lease when its turn is over.
func (rt *returner) recalled(s *session.Session, files []lease.OpenFile) {
	rt.mu.Lock()
	for _, f := range files {
		rt.held.recalled[f.Ino] = time.Now()
		if u := rt.usage.of(f.Ino); u.locks.n > 0 {
			u.wanted = time.Now()
		}
	}
	rt.noteWanted(files)
	rt.mu.Unlock()
	busy := rt.returnIdle(s, files)
	if len(busy) == 0 {
		return
	}
	started := rt.o.Start(func() {
		for len(busy) > 0 && wait.For(rt.o.Context, turnIdle/4) == nil {
			busy = rt.returnIdle(s, busy)
		}
	})
	if !started {
		rt.startReturn(s, busy)
	}
}

// returnIdle returns those recalled leases whose turn is over, and lists the others.
func (rt *returner) returnIdle(s *session.Session, files []lease.OpenFile) (busy []lease.OpenFile) {
	var idle []lease.OpenFile
	rt.mu.Lock()
	for _, f := range files {
		switch since, recalled := rt.held.recalled[f.Ino]; {
		case !recalled: // returned meanwhile
		case time.Since(since) < turnMost && rt.inTurn(f.Ino):
			busy = append(busy, f)
		default:
			idle = append(idle, f)
			granted, changed := rt.held.shadow.Turn(f.Ino)
			if changed.Equal(granted) {
				changed = time.Time{}
			}
			rt.usage.noteTurn(f.Ino, changed, rt.held.shadow.IsDir(f.Ino) && !changed.IsZero() && changed.Before(since))
			delete(rt.held.recalled, f.Ino)
		}
	}
	rt.mu.Unlock()
	if len(idle) > 0 {
		rt.startReturn(s, idle)
	}
	return busy
}

// inTurn reports whether a recalled lease is still in use. mu is held.
func (rt *returner) inTurn(ino honeyant.Ino) bool {
	granted, changed := rt.held.shadow.Turn(ino)
	if rt.held.shadow.Holds(ino) && rt.usage.of(ino).locking() && rt.usage.of(ino).holding {
		return true // the next holder could only wait for the lock
	}
	if rt.held.shadow.Holds(ino) && rt.usage.of(ino).appending() && rt.o.Files.IsOpen(ino) {
		return true // the next machine would be refused while the file is open
	}
	if rt.held.taking[ino] != nil && !rt.held.shadow.Has(ino) {
		return true // the grant is being installed
	}
	if time.Since(granted) >= turnMost {
		return false
	}
	// A rename needs several leases. Keeping those with lower inode numbers while requesting the
	// others lets one of two machines get them all.
	for other := range rt.held.taking {
		if other >= ino {
			return true
		}
	}
	if rt.usage.of(ino).brief >= briefTurns && changed.After(granted) {
		return false
	}
	turn := min(max(turnParts*(rt.usage.handOver+rt.usage.fetch), turnLeast), turnMost)
	if rt.usage.of(ino).locking() {
		turn = max(turn, lockTurn)
	}
	pause := max(rt.usage.handOver/2, turnIdle)
	sinceGrant := time.Since(rt.usage.granted)
	return sinceGrant < turn && min(time.Since(changed), sinceGrant) < pause
}

// ExpectRecall reports whether others have lately recalled a directory after each change. It
// returns true once for each grant, because they may have stopped.
func (rt *returner) ExpectRecall(dir honeyant.Ino) bool {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if rt.usage.expected || rt.usage.of(dir).brief < briefTurns || !rt.held.shadow.Holds(dir) {
		return false
	}
	rt.usage.expected = true
	return true
}

// noteWanted records that other machines have requested or taken leases. mu is held.
func (rt *returner) noteWanted(files []lease.OpenFile) {
	for _, f := range files {
		if rt.held.shadow.IsDir(f.Ino) || !rt.held.shadow.Has(f.Ino) {
			rt.usage.noteShared(f.Ino)
		}
	}
}

// AfterLock is called when a lock was released or refused. That is the best moment to end a turn.
func (rt *returner) AfterLock(ino honeyant.Ino) {
	rt.mu.Lock()
	if u := rt.usage.of(ino); u.locks.n > 0 {
		u.locks.last = time.Now()
		u.holding = false
	}
	rt.held.shadow.Touch(ino)
	s := rt.held.owner
	stale := rt.sharedLongAgo(ino)
	_, recalled := rt.held.recalled[ino]
	rt.mu.Unlock()
	switch files := []lease.OpenFile{{Volume: rt.o.Volume, Ino: ino}}; {
	case s == nil:
	case recalled:
		rt.returnIdle(s, files)
	case stale:
		rt.startReturn(s, files)
	}
}

// AskAgainIfShared returns the lease on a file that others had open at the grant, unless programs
// lock it: AfterLock then finds a better moment.
func (rt *returner) AskAgainIfShared(ino honeyant.Ino) {
	rt.mu.Lock()
	s := rt.held.owner
	stale := rt.sharedLongAgo(ino) && !rt.usage.of(ino).locking()
	rt.mu.Unlock()
	if s != nil && stale {
		rt.startReturn(s, []lease.OpenFile{{Volume: rt.o.Volume, Ino: ino}})
	}
}

// sharedLongAgo reports whether the others may have closed a file since its grant. Only the next
// grant can tell. mu is held.
func (rt *returner) sharedLongAgo(ino honeyant.Ino) bool {
	granted, _ := rt.held.shadow.Turn(ino)
	return rt.held.shadow.UsedElsewhere(ino) && rt.held.shadow.Holds(ino) && time.Since(granted) > rt.o.FlushInterval
}

// lostLeases handles the leases that the session lost while it could not reach the leader.
func (rt *returner) lostLeases(s *session.Session, files []lease.OpenFile) {
	if len(files) > 0 {
		rt.o.Log.Warn("exclusive leases were lost while the leader was out of reach", "inodes", len(files))
		rt.mu.Lock()
		rt.noteWanted(files)
		rt.markUnleased(s, files)
		if rt.journal.inherited {
			rt.journal.revoked = append(rt.journal.revoked, files...)
		}
		rt.mu.Unlock()
		rt.startReturn(s, files)
	}
}

// markUnleased stops local changes of inodes whose leases may be lost. It lists those that were not
// marked yet, which the caller must return. mu is held.
func (rt *returner) markUnleased(s *session.Session, files []lease.OpenFile) (fresh []lease.OpenFile) {
	for _, f := range files {
		if rt.held.owner == s && !rt.held.unleased[f.Ino] {
			rt.held.unleased[f.Ino] = true
			rt.held.shadow.Leave(f.Ino)
			fresh = append(fresh, f)
		}
	}
	return fresh
}

// leasesToReassert lists the leases to claim from a new leader: those that the session holds, and
// those that journal records depend on, including those on deleted inodes.
func (rt *returner) leasesToReassert(s *session.Session) (files []lease.ReclaimedFile) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if rt.held.owner != s {
		return nil
	}
	inFlight := map[honeyant.Ino]*keys.Touched{} // each inode's state after the Flush in flight
	for _, r := range rt.journal.records[:rt.journal.sent] {
		for n := range r.touched {
			if r.touched[n].Changed {
				inFlight[r.touched[n].Ino] = &r.touched[n]
			}
		}
	}
	add := func(ino honeyant.Ino) {
		version, ok := rt.held.base[ino]
		if !ok && rt.journal.pending[ino] == 0 { // otherwise it was created locally, and 0 says so
			version = rt.held.shadow.Version(ino)
		}
		f := lease.ReclaimedFile{OpenFile: lease.OpenFile{Volume: rt.o.Volume, Ino: ino}, Version: version}
		if t := inFlight[ino]; t != nil {
			f.SetInFlight(t)
		}
		files = append(files, f)
	}
	rt.held.shadow.Inodes(func(ino honeyant.Ino) { add(ino) })
	for ino := range rt.journal.pending {
		if !rt.held.shadow.Has(ino) {
			add(ino)
		}
	}
	for ino := range rt.journal.notes.rests { // of an earlier process's journal
		if !rt.held.shadow.Has(ino) && rt.journal.pending[ino] == 0 {
			add(ino)
		}
	}
	var released []honeyant.Ino
	for ino, ended := range rt.writebacks {
		if !ended() && !rt.held.shadow.Has(ino) && rt.journal.pending[ino] == 0 {
			files = append(files, lease.ReclaimedFile{OpenFile: lease.OpenFile{Volume: rt.o.Volume, Ino: ino}, Version: lease.AnyVersion})
			released = append(released, ino)
		}
	}
	rt.noteUnused(s, released)
	return files
}
