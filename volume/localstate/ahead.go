package localstate

import (
	"sync/atomic"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/volume/session"
)

// removalOrder is the order in which a program, such as rm -r, removes the subdirectories of a
// directory: the leases of the next one are asked for while it is busy with this one. Its lookups
// may be answered by the kernel, so only the removals are seen here.
type removalOrder struct {
	lastParent atomic.Uint64 // inode of which a directory was removed last

	// Guarded by State.mu.
	nextListed, nextNamed string // the directories in it that followed then, in the order of the listing and in that of names
	byName                bool   // the latter is the program's order, as of who sorts a listing
	takingAhead           bool   // leases are being asked for ahead
}

// takeAhead notes that a directory was removed, and asks for those that are likely to be emptied
// next, with their files.
func (st *State) takeAhead(s *session.Session, removed *meta.Rmdir) {
	st.mu.Lock()
	ok := st.learnOrder(removed) && !st.removals.takingAhead && st.o.Start(func() { st.takeNextDirs(s, removed.Parent, removed.Name) })
	st.removals.takingAhead = st.removals.takingAhead || ok
	st.mu.Unlock()
}

// dirsAhead is how many directories are asked for ahead: one is about to be emptied, and asked for
// by who does that if it is not there.
const dirsAhead = 2

func (st *State) takeNextDirs(s *session.Session, dir honeyant.Ino, name string) {
	defer func() {
		st.mu.Lock()
		defer st.mu.Unlock()
		st.removals.takingAhead = false
	}()
	ctx, cancel := session.Within(st.o.Context, st.o.Deadline)
	defer cancel()
	for range dirsAhead {
		st.mu.Lock()
		next := st.nextDir(dir, name)
		wanted := next.Ino != 0 && !st.shadow.Has(next.Ino) && st.leasesValid(s) && s.Unsettled.Load() == 0 && st.returning[next.Ino] == 0 && st.mayTake(next.Ino)
		st.mu.Unlock()
		if wanted {
			st.takeMissing(ctx, s, missingLease{ino: next.Ino, withFiles: true}) // if it is not granted, who needs it asks again
		}
		name = next.Name
	}
}

// learnOrder learns in which order directories are removed; false if there is no order yet. st.mu
// is held.
func (st *State) learnOrder(removed *meta.Rmdir) bool {
	switch {
	case st.removals.lastParent.Swap(uint64(removed.Parent)) != uint64(removed.Parent):
		st.removals.byName = false
	case st.removals.nextListed != st.removals.nextNamed:
		st.removals.byName = st.removals.nextNamed == removed.Name || st.removals.byName && st.removals.nextListed != removed.Name
	}
	listed, named := st.shadow.Following(removed.Parent, removed.Name)
	st.removals.nextListed, st.removals.nextNamed = listed.Name, named.Name
	return listed.Ino != 0 || named.Ino != 0
}

// nextDir returns the directory that is likely to be emptied after one. st.mu is held.
func (st *State) nextDir(dir honeyant.Ino, name string) meta.Subdir {
	listed, named := st.shadow.Following(dir, name)
	if st.removals.byName {
		return named
	}
	return listed
}
