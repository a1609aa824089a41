package fuse

import (
	"context"
	"fmt"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// lockWaits finds processes of this mount that wait for each other's POSIX locks: the one that
// would close the cycle gets EDEADLK, as on a local disk. As there it is looked for when a wait
// begins, and along one lock in the way of each. Cycles over several mounts are not seen: the
// kernel makes up owners for each mount, so that those of others are never found here.
type lockWaits struct {
	mu sync.Mutex             // guards what follows
	of map[uint64]waitingLock // by who waits
}

// waitingLock is a lock that somebody waits for.
type waitingLock struct {
	ino  honeyant.Ino
	lock meta.FileLock
}

// mostWaits is how long a cycle may be that is found.
const mostWaits = 32

// inTheWay finds a lock that another one cannot be beside, as Volume.GetLock does.
type inTheWay func(context.Context, honeyant.Ino, meta.FileLock) (granted bool, other meta.FileLock, err error)

// begin notes that a lock is waited for, until over is called. Deadlock: its owner would wait for
// itself.
func (w *lockWaits) begin(ctx context.Context, want waitingLock, find inTheWay) (over func(), err error) {
	me := want.lock.Owner
	w.mu.Lock()
	if w.of == nil {
		w.of = map[uint64]waitingLock{}
	}
	w.of[me] = want // before it is looked for others, so that of two that begin at once one sees the other
	w.mu.Unlock()
	over = func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.of[me] == want {
			delete(w.of, me)
		}
	}
	for at, n := want, 0; n < mostWaits; n++ {
		granted, other, err := find(ctx, at.ino, at.lock)
		if err != nil || granted {
			return over, nil // the wait itself tells of errors
		}
		if other.Owner == me && n > 0 {
			over()
			return nil, honeyant.E("fuse.SetLock", honeyant.Deadlock, fmt.Sprintf("inode %d", want.ino), fmt.Errorf("its owner waits for this one's locks"))
		}
		w.mu.Lock()
		next, waits := w.of[other.Owner]
		w.mu.Unlock()
		if !waits {
			return over, nil
		}
		at = next
	}
	return over, nil
}
