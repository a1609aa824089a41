package locks_test

import (
	"context"
	"errors"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/locks"
	"github.com/honeyant/honeyant/meta/filelock"
)

// After a lost unlock, the leader refuses for a lock that this machine no longer has. The call is
// then told to ask again at once, each time.
func TestASignalEndsACallThatNeverSleeps(t *testing.T) {
	const session, ino = 7, 2
	table := locks.NewWaiters(locks.WaiterOptions{
		Session: func() honeyant.SessionID { return session },
		Owns:    func(honeyant.Ino, filelock.Lock) bool { return false },
	})
	call := table.Join(ino, filelock.Lock{Kind: filelock.Flock, Write: true, Owner: 1}, true, 0)
	defer call.Leave()
	ctx, signal := context.WithCancel(t.Context())
	signal()
	if err := call.Await(ctx, nil); err != nil {
		t.Fatalf("before its first request: %v", err)
	}
	table.Changed(ino, nil)
	call.Refused(filelock.Lock{Kind: filelock.Flock, Write: true, Owner: 2, Session: session})
	if err := call.Await(ctx, nil); !errors.Is(err, context.Canceled) {
		t.Errorf("after a refusal: %v", err)
	}
}
