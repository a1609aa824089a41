// This file keeps a command from running twice on one machine. Each of its processes holds a lock,
// which a new runner must take first.

package failover

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
)

// lockPace is the pause between tries for a lock that is taken.
const lockPace = 100 * time.Millisecond

// Lock keeps a command from running twice on one machine. It is held until the caller, the guard
// and all processes that inherited it have ended.
type Lock struct {
	file *os.File
	// Unclean tells that the lock's last user died while its command ran, so GuardSpec.Down may be
	// due.
	Unclean bool
}

// TakeLock locks a local file. It calls waiting once if it has to wait.
func TakeLock(ctx context.Context, path string, waiting func()) (*Lock, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDONLY, 0o600)
	if err != nil {
		return nil, err
	}
	for first := true; ; first = false {
		if err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != syscall.EWOULDBLOCK {
			break
		}
		if first {
			waiting()
		}
		if err = wait.For(ctx, lockPace); err != nil {
			break
		}
	}
	info, unknown := f.Stat()
	if err = errors.Join(err, unknown); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &Lock{file: f, Unclean: info.Size() > 0}, nil
}

// mark notes in the file's size whether a command runs. That needs no space on the disk.
func (l *Lock) mark(running bool) error {
	if running {
		return os.Truncate(l.file.Name(), 1)
	}
	return os.Truncate(l.file.Name(), 0)
}

// sync makes the mark survive a power cut. The file and its directory may be new.
func (l *Lock) sync() error {
	dir := filepath.Dir(l.file.Name())
	for _, path := range []string{l.file.Name(), dir, filepath.Dir(dir)} {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		if err := errors.Join(f.Sync(), f.Close()); err != nil {
			return err
		}
	}
	return nil
}

// Close gives up the caller's share of the lock.
func (l *Lock) Close() error { return l.file.Close() }
