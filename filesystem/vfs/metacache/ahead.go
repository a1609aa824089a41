package metacache

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta"
)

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
