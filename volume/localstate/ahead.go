package localstate

import (
	"sync/atomic"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/volume/session"
)

// removalOrder tracks the order in which a program such as rm -r removes subdirectories, so that
// the leases for the next one can be requested early. It learns from the removals only, because the
// kernel may answer the lookups.
type removalOrder struct {
	lastParent atomic.Uint64 // parent of the last removed directory

	// Guarded by State.mu.
	nextListed, nextNamed string // the next subdirectory, in listing order and in name order
	byName                bool   // the program follows name order: it sorts its listing
	takingAhead           bool   // an early request is in progress
}

// takeAhead notes that a directory was removed. In the background, it requests the leases on the
// directories that will probably be emptied next, and on their files.
func (tk *taker) takeAhead(s *session.Session, removed *meta.Rmdir) {
	tk.mu.Lock()
	ok := tk.removals.learnOrder(tk.held.shadow, removed) && !tk.removals.takingAhead && tk.o.Start(func() { tk.takeNextDirs(s, removed.Parent, removed.Name) })
	tk.removals.takingAhead = tk.removals.takingAhead || ok
	tk.mu.Unlock()
}

// dirsAhead is how many directories are requested early. It is 2 because the program is about to
// empty the first, and would request that one itself.
const dirsAhead = 2

func (tk *taker) takeNextDirs(s *session.Session, dir honeyant.Ino, name string) {
	defer func() {
		tk.mu.Lock()
		defer tk.mu.Unlock()
		tk.removals.takingAhead = false
	}()
	ctx, cancel := session.Within(tk.o.Context, tk.o.Deadline)
	defer cancel()
	for range dirsAhead {
		tk.mu.Lock()
		next := tk.removals.nextDir(tk.held.shadow, dir, name)
		wanted := next.Ino != 0 && !tk.held.shadow.Has(next.Ino) && tk.held.leasesValid(s) && s.Unsettled.Load() == 0 && tk.held.returning[next.Ino] == 0 && tk.mayTake(next.Ino)
		tk.mu.Unlock()
		if wanted {
			// If this fails, the call that needs the lease asks again.
			tk.takeMissing(ctx, s, missingLease{ino: next.Ino, withFiles: true})
		}
		name = next.Name
	}
}

// learnOrder updates the order from a removal, and reports whether another subdirectory follows.
// mu is held.
func (o *removalOrder) learnOrder(shadow *meta.Shadow, removed *meta.Rmdir) bool {
	switch {
	case o.lastParent.Swap(uint64(removed.Parent)) != uint64(removed.Parent):
		o.byName = false
	case o.nextListed != o.nextNamed:
		o.byName = o.nextNamed == removed.Name || o.byName && o.nextListed != removed.Name
	}
	listed, named := shadow.Following(removed.Parent, removed.Name)
	o.nextListed, o.nextNamed = listed.Name, named.Name
	return listed.Ino != 0 || named.Ino != 0
}

// nextDir returns the subdirectory that will probably be emptied after name. mu is held.
func (o *removalOrder) nextDir(shadow *meta.Shadow, dir honeyant.Ino, name string) meta.Subdir {
	listed, named := shadow.Following(dir, name)
	if o.byName {
		return named
	}
	return listed
}
