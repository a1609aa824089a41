package fuse

// Processes that wait for each other's POSIX locks would wait for ever. A process that waits gains
// no lock, so only a new wait can close a cycle, and that one gets EDEADLK. Linux follows one lock
// in the way, and looks again when that is freed. This follows all of them at once.
//
// Cycles across mounts are not seen, because the kernel gives each mount other owner IDs.

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/meta/filelock"
)

// lockWaits has the waits for POSIX locks on one mount.
type lockWaits struct {
	mu sync.Mutex                // guards what follows
	of map[uint64][]*waitingLock // by owner; one for each of its threads
}

// waitingLock is a lock that a thread waits for.
type waitingLock struct {
	ino    honeyant.Ino
	lock   filelock.Lock
	thread uint32
}

// inTheWay finds the conflicting locks, as Volume.LocalConflicts does.
type inTheWay func(honeyant.Ino, filelock.Lock) filelock.List

// begin records a wait for a lock, until end is called. It returns Deadlock if the wait would
// close a cycle.
func (w *lockWaits) begin(want *waitingLock, find inTheWay) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	// Any thread may release the lock of an open file, so Linux counts no such wait. Only /proc
	// tells them apart, and it is read only if there is a cycle.
	every := func(*waitingLock) bool { return true }
	ofProcess := func(l *waitingLock) bool { return !proc.AwaitsOpenFileLock(l.thread) }
	if w.closesCycle(want, find, every) && w.closesCycle(want, find, ofProcess) {
		return honeyant.E("fuse.SetLock", honeyant.Deadlock, fmt.Sprintf("inode %d", want.ino), errors.New("its owner waits for this one's locks"))
	}
	if w.of == nil {
		w.of = map[uint64][]*waitingLock{}
	}
	w.of[want.lock.Owner] = append(w.of[want.lock.Owner], want)
	return nil
}

// closesCycle reports whether waits that count lead from want back to its owner. w.mu is held.
func (w *lockWaits) closesCycle(want *waitingLock, find inTheWay, counts func(*waitingLock) bool) bool {
	reached := map[uint64]bool{}
	for queue := []*waitingLock{want}; len(queue) > 0; queue = queue[1:] {
		held := find(queue[0].ino, queue[0].lock)
		if len(held) == 0 || !counts(queue[0]) {
			continue
		}
		for _, other := range held {
			if other.Owner == want.lock.Owner {
				return true
			}
			if !reached[other.Owner] {
				reached[other.Owner] = true
				queue = append(queue, w.of[other.Owner]...)
			}
		}
	}
	return false
}

// end forgets a wait, if it has begun.
func (w *lockWaits) end(want *waitingLock) {
	w.mu.Lock()
	defer w.mu.Unlock()
	rest := slices.DeleteFunc(w.of[want.lock.Owner], func(l *waitingLock) bool { return l == want })
	if len(rest) == 0 {
		delete(w.of, want.lock.Owner)
	} else {
		w.of[want.lock.Owner] = rest
	}
}
