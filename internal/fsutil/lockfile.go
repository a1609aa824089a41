// This file lets the commands that change a file take turns. Whoever can open a file or a
// directory can lock it. So the lock is on a file of its own, which only its owner can open, and
// which exists only meanwhile.

package fsutil

import (
	"context"
	"io/fs"
	"os"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
)

// LockSuffix makes the name of a file's lock.
const LockSuffix = ".changing"

const pause = 10 * time.Millisecond

// TakeLock waits until no other process is changing the file at path. If ctx ends first, it returns
// the error of ctx.
func TakeLock(ctx context.Context, path string) (release func(), err error) {
	return PollLock(ctx, path, pause)
}

// PollLock is TakeLock with another pause between tries. On a mount, each try asks the leader.
func PollLock(ctx context.Context, path string, pause time.Duration) (release func(), err error) {
	path += LockSuffix
	for {
		f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
		if err != nil {
			return nil, err
		}
		if err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err == nil && hasName(f) {
			return func() {
				if hasName(f) { // else the name may be the next holder's
					_ = os.Remove(path) // one that stays does no harm
				}
				f.Close()
			}, nil
		}
		f.Close()
		if err != nil && err != syscall.EWOULDBLOCK && err != syscall.EINTR {
			return nil, &fs.PathError{Op: "lock", Path: path, Err: err}
		}
		if wait.For(ctx, pause) != nil {
			return nil, ctx.Err()
		}
	}
}

// hasName reports false if the last holder has removed f since it was opened.
func hasName(f *os.File) bool {
	held, heldErr := f.Stat()
	named, namedErr := os.Lstat(f.Name())
	return heldErr == nil && namedErr == nil && os.SameFile(held, named)
}
