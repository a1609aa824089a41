package lease

// A session may keep a delegation without the file's lease. No recall then tells it that another
// one wants a lock, so it waits here for that. A hint that is missed costs only time: whoever meets
// a delegation asks again.

import (
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/filelock"
)

// AwaitRival reports whether another session than s has a lock on a file, or wants one within hold.
func (t *LockQueue) AwaitRival(ctx context.Context, f OpenFile, s honeyant.SessionID, hold time.Duration) bool {
	wanted := make(chan struct{})
	t.mu.Lock()
	t.keepers[f] = append(t.keepers[f], wanted)
	t.mu.Unlock()
	defer t.endKeeper(f, wanted)
	if t.hasRival(f, s) {
		return true
	}
	select {
	case <-wanted:
		return true
	case <-time.After(hold):
	case <-ctx.Done():
	}
	return t.hasRival(f, s)
}

// Wanted is due when a delegation has refused a request or a test for a lock.
func (t *LockQueue) Wanted(f OpenFile) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, wanted := range t.keepers[f] {
		close(wanted)
	}
	delete(t.keepers, f)
}

const (
	// recallLimit is how long writes wait for one delegation. Its holder may be waiting for them.
	recallLimit = 10 * time.Second
	recallPoll  = 20 * time.Millisecond
)

// Recall is Wanted for a write. It returns a channel that is closed when the write should look
// again, or nil if it should wait no longer.
func (t *LockQueue) Recall(f OpenFile) <-chan struct{} {
	t.Wanted(f)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.recalls[f].IsZero() {
		t.recalls[f] = time.Now()
	}
	if time.Since(t.recalls[f]) >= recallLimit {
		return nil
	}
	again := make(chan struct{})
	time.AfterFunc(recallPoll, func() { close(again) })
	return again
}

// EndRecall is due when a file's locks have changed.
func (t *LockQueue) EndRecall(f OpenFile) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.recalls, f)
}

func (t *LockQueue) hasRival(f OpenFile, s honeyant.SessionID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.dropExpired(f)
	return len(t.files[f]) > 0 || slices.ContainsFunc(t.o.Locks(f), func(l filelock.Lock) bool { return l.Session != s })
}

func (t *LockQueue) endKeeper(f OpenFile, wanted chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.keepers[f] = slices.DeleteFunc(t.keepers[f], func(other chan struct{}) bool { return other == wanted })
	if len(t.keepers[f]) == 0 {
		delete(t.keepers, f)
	}
}
