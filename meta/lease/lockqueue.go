// This file orders the sessions that wait for file locks at the leader.
//
// Whoever has just released a lock is the quickest to ask for it again, so without a queue the
// others starve. The queue grants nothing. It tells a waiter when to ask, and has other sessions'
// requests refused until then. It lives in memory: waiters tell a new leader how long they have
// waited.
//
// A waiter holds others back only while it is due: no lock is in its way, and no earlier waiter
// that is due. That is the order in which Linux may run them too, so it adds no deadlock. A waiter
// that does not take its lock is dropped after TurnTime.

package lease

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta/filelock"
)

const (
	// Hold is the longest time for which Await blocks.
	Hold = time.Second
	// TurnTime is how long a waiter keeps its place while it is due, or between two Awaits.
	TurnTime = 2 * time.Second
	// checkEvery is the interval at which Await looks for what no change announces.
	checkEvery = Hold / 4
	// maxWaiters bounds the waiters of one file. Further ones are told to ask at each check.
	maxWaiters = 1024
)

// QueueOptions connect a Table to the leader.
type QueueOptions struct {
	// Locks returns a file's locks, with all changes that have been evaluated.
	Locks func(OpenFile) filelock.List
	// IsDelegation reports whether a lock only stands for those that its session grants.
	IsDelegation func(filelock.Lock) bool
	// Silent reports whether a request for a lock may end the session that has it.
	Silent func(honeyant.SessionID) bool
}

// LockQueue has the waiters of all files. It is safe for concurrent use.
type LockQueue struct {
	o QueueOptions

	mu      sync.Mutex                   // guards what follows, and the waiters
	files   map[OpenFile][]*waiter       // the longest wait first
	keepers map[OpenFile][]chan struct{} // the calls of AwaitRival
	recalls map[OpenFile]time.Time       // since when a write has waited for the delegation
	swept   time.Time
}

type waiter struct {
	lock    filelock.Lock // with its session
	since   time.Time
	calls   int           // of Await
	rested  time.Time     // when the last of them ended
	due     time.Time     // since when; zero if it is not
	blocker filelock.Lock // what is in its way otherwise
	warned  bool          // it has been told of the delegation that is its blocker
	left    bool
	wake    chan struct{} // capacity 1
}

// NewLockQueue returns a Table without waiters.
func NewLockQueue(o QueueOptions) *LockQueue {
	return &LockQueue{
		o: o, files: map[OpenFile][]*waiter{},
		keepers: map[OpenFile][]chan struct{}{}, recalls: map[OpenFile]time.Time{},
	}
}

// Await queues a lock that its session has wanted for the given time. It returns when the session
// should ask for the lock, or else after hold with what is in the way. After Leave it returns
// neither.
func (t *LockQueue) Await(ctx context.Context, f OpenFile, lock filelock.Lock, waited, hold time.Duration) (ask bool, blocker filelock.Lock) {
	w := t.enter(f, lock, time.Now().Add(-waited))
	if w == nil {
		return wait.For(ctx, checkEvery) == nil, blocker
	}
	defer t.rest(w)
	over, check := time.NewTimer(hold), time.NewTicker(checkEvery)
	defer over.Stop()
	defer check.Stop()
	for checked := false; ; {
		ask, blocker = t.verdict(w, checked)
		if ask || blocker.Kind == 0 {
			return ask, blocker
		}
		select {
		case <-w.wake:
			checked = false
		case <-check.C:
			t.Changed(f)
			checked = true
		case <-over.C:
			return false, blocker
		case <-ctx.Done():
			return false, blocker
		}
	}
}

// enter returns the waiter for a lock, or nil if the file has too many.
func (t *LockQueue) enter(f OpenFile, lock filelock.Lock, since time.Time) *waiter {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sweep()
	t.dropExpired(f)
	w := t.find(f, lock)
	if w == nil {
		if len(t.files[f]) >= maxWaiters {
			return nil
		}
		w = &waiter{lock: lock, since: since, wake: make(chan struct{}, 1)}
		t.files[f] = append(t.files[f], w)
	}
	if since.Before(w.since) { // a request that was delayed or repeated tells too short a wait
		w.since = since
	}
	w.calls++
	slices.SortStableFunc(t.files[f], func(a, b *waiter) int { return a.since.Compare(b.since) })
	t.update(f)
	return w
}

func (t *LockQueue) rest(w *waiter) {
	t.mu.Lock()
	defer t.mu.Unlock()
	w.calls--
	w.rested = time.Now()
}

// verdict reports whether w should ask for its lock. Only a request recalls a delegation, or ends a
// silent holder's session. So it also asks once for each delegation, and then at every check.
func (t *LockQueue) verdict(w *waiter, checked bool) (ask bool, blocker filelock.Lock) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case w.left:
		return false, blocker
	case !w.due.IsZero():
		return true, blocker
	case t.o.IsDelegation(w.blocker):
		ask = checked || !w.warned
		w.warned = true
		return ask, w.blocker
	}
	return checked && t.o.Silent(w.blocker.Session), w.blocker
}

// Leave removes a waiter, if it is there.
func (t *LockQueue) Leave(f OpenFile, lock filelock.Lock) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.drop(f, func(w *waiter) bool { return w.lock == lock })
	t.update(f)
}

// Changed wakes the waiters that a change of a file's locks has made due.
func (t *LockQueue) Changed(f OpenFile) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.update(f)
}

// Reserved reports whether it is another session's turn for any part of the locks. A session orders
// its own waiters.
func (t *LockQueue) Reserved(f OpenFile, s honeyant.SessionID, locks ...filelock.Lock) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.update(f)
	return slices.ContainsFunc(t.files[f], func(w *waiter) bool {
		if w.due.IsZero() || w.lock.Session == s {
			return false
		}
		return slices.ContainsFunc(locks, func(l filelock.Lock) bool {
			_, conflicts, _ := filelock.List{w.lock}.Conflict(s, l)
			return conflicts
		})
	})
}

// update decides which of a file's waiters are due. t.mu is held.
func (t *LockQueue) update(f OpenFile) {
	t.dropExpired(f)
	if len(t.files[f]) == 0 {
		return
	}
	ahead := t.o.Locks(f)
	for _, w := range t.files[f] {
		blocker, blocked, _ := ahead.Conflict(w.lock.Session, w.lock)
		delegation := t.o.IsDelegation(blocker)
		switch {
		case blocked && !(delegation && blocker.Session == w.lock.Session):
			w.due, w.blocker, w.warned = time.Time{}, blocker, w.warned && delegation
			if delegation && !w.warned {
				wait.Wake(w.wake)
			}
			continue
		case w.due.IsZero():
			w.due, w.warned = time.Now(), false
			wait.Wake(w.wake)
		}
		ahead = append(ahead, w.lock)
	}
}

// find returns the waiter for a lock, or nil. t.mu is held.
func (t *LockQueue) find(f OpenFile, lock filelock.Lock) *waiter {
	for _, w := range t.files[f] {
		if w.lock == lock {
			return w
		}
	}
	return nil
}

// sweep drops the expired waiters of files that nobody uses any more. t.mu is held.
func (t *LockQueue) sweep() {
	if time.Since(t.swept) >= TurnTime {
		t.swept = time.Now()
		for f := range t.files {
			t.dropExpired(f)
		}
	}
}

func (t *LockQueue) dropExpired(f OpenFile) {
	t.drop(f, func(w *waiter) bool {
		return w.calls == 0 && time.Since(w.rested) >= TurnTime || !w.due.IsZero() && time.Since(w.due) >= TurnTime
	})
}

// drop removes the matching waiters of a file. t.mu is held.
func (t *LockQueue) drop(f OpenFile, match func(*waiter) bool) {
	rest := slices.DeleteFunc(t.files[f], func(w *waiter) bool {
		w.left = match(w)
		if w.left {
			wait.Wake(w.wake)
		}
		return w.left
	})
	if len(rest) == 0 {
		delete(t.files, f)
	} else {
		t.files[f] = rest
	}
}
