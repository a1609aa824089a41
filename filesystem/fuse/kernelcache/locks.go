package kernelcache

import (
	"maps"
	"slices"

	"github.com/honeyant/honeyant"
)

// Mappings read and write the kernel's pages without a request, so a lock could overtake them in
// both directions. Before a lock leaves this machine, the dirty pages of its file are written back.
// After one has arrived, no open file keeps pages from before what its last holder wrote.

// WriteBack is due before a lock on a file goes to another machine. No notification only writes
// pages back, so it drops them. The plan fails if its waits are ended.
func (c *Cache) WriteBack(ino honeyant.Ino) Plan { return WriteBackFirst(c, ino, 0) }

// WriteBackFirst is WriteBack for the first size bytes, or all if that is 0.
func WriteBackFirst(c *Cache, ino honeyant.Ino, size uint64) Plan {
	mappable := false
	c.with(ino, func(f *openFile) {
		c.mu.Lock()
		defer c.mu.Unlock()
		mappable = f.paged > 0 && c.of[ino].writers > 0
	})
	if !mappable || !c.connected.Load() {
		return nil
	}
	return func(do Do) error {
		done := make(chan struct{})
		do.start(func(do Do) {
			_ = do(Action{Op: DropPages, Ino: ino, Size: size}) // it fails only if the connection has ended
			close(done)
		})
		return do.wait(done, 0)
	}
}

// LockArrived is due before Locked if the leader has granted the lock. It asks no other machine:
// the program may never use the other files, and their holders may be silent.
func (c *Cache) LockArrived() Plan {
	w := &c.follower
	c.mu.Lock()
	unsure := maps.Clone(w.unsure)
	c.mu.Unlock()
	if len(unsure) == 0 || !c.connected.Load() {
		return nil
	}
	return func(do Do) error {
		var all []chan struct{}
		files := slices.Sorted(maps.Keys(unsure))
		for first := range min(len(files), followedAtOnce) {
			done := make(chan struct{})
			all = append(all, done)
			do.start(func(do Do) {
				for i := first; i < len(files); i += followedAtOnce {
					w.settle(do, files[i], unsure[files[i]])
				}
				close(done)
			})
		}
		for _, done := range all {
			if do.wait(done, NotifyDeadline) != nil {
				break // if a READ hangs, the pages are dropped when it ends
			}
		}
		return nil
	}
}

// settle leaves a file without stale pages. It stays unsure if it was added again since number.
func (w *follower) settle(do Do, ino honeyant.Ino, number uint64) {
	loaded, leased := w.state(ino)
	current := leased && do(Action{Op: Revalidate, Ino: ino}) == nil && w.c.refresh(ino, 0, w.c.behind, NotifyDeadline).Run(do) == nil
	if loaded && !current {
		w.end(ino)
		_ = do(Action{Op: DropPages, Ino: ino}) // it fails only if the connection has ended
	}
	w.c.mu.Lock()
	defer w.c.mu.Unlock()
	if w.unsure[ino] == number {
		delete(w.unsure, ino)
	}
}

// doubt notes that a file may get stale pages. catalog.mu is held.
func (w *follower) doubt(ino honeyant.Ino) {
	w.doubts++
	w.unsure[ino] = w.doubts
}

// forgetClosed bounds follower.unsure by the open files.
func (w *follower) forgetClosed() {
	w.c.files.Lock()
	defer w.c.files.Unlock()
	w.c.mu.Lock()
	defer w.c.mu.Unlock()
	if len(w.unsure) < w.sweepAt {
		return
	}
	maps.DeleteFunc(w.unsure, func(ino honeyant.Ino, _ uint64) bool {
		in := w.c.of[ino]
		return in == nil || in.pages == nil || in.pages.open == nil
	})
	w.sweepAt = 2*len(w.unsure) + followedAtOnce
}
