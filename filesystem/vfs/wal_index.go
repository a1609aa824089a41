package vfs

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/meta/filelock"
)

// SQLite's connections in WAL mode share an index, by mapping the file NAME-shm. Mappings on two
// mounts are not coherent, so each would overwrite the other's transactions.
//
// Every connection has a shared lock on one byte of that file. A new one asks whether anybody has
// it. If nobody does, it takes the lock exclusively and rebuilds the index. Otherwise it trusts the
// index and joins (unixLockSharedMemory in os_unix.c). It may join only on the holders' mount.

const walIndexByte = 128

// IsWALIndexLock reports whether a lock may be the one that SQLite's connections share.
func (lc *lockCalls) IsWALIndexLock(ino honeyant.Ino, lock filelock.Lock) bool {
	if lock.Kind != filelock.Posix || lock.Start != walIndexByte || lock.End != walIndexByte {
		return false
	}
	_, name := lc.client.names.of(ino)
	_, index := fsutil.DatabaseOf(name, fsutil.IndexSuffix)
	return index || name == ""
}

// JoinLock takes a shared lock if another owner on this machine has it, and onMount holds for that
// one. Otherwise it returns Conflict, and the caller's owner has no lock in that range.
func (lc *lockCalls) JoinLock(ctx context.Context, ino honeyant.Ino, lock filelock.Lock, onMount func(owner uint64) bool) error {
	ctx, cancel := lc.o.within(ctx)
	defer cancel()
	_, err := lc.join(ctx, ino, lock, onMount, false)
	return err
}

// join is JoinLock. With mayBeFirst it also keeps a lock that nobody else has. excluded means that
// somebody has the lock exclusively.
func (lc *lockCalls) join(ctx context.Context, ino honeyant.Ino, lock filelock.Lock, onMount func(owner uint64) bool, mayBeFirst bool) (excluded bool, _ error) {
	const name = "volume.JoinLock"
	if err := lc.joining.Take(ctx); err != nil {
		return false, fault(ctx, name, "", err)
	}
	defer lc.joining.Give()
	if err := lc.SetLock(ctx, ino, lock, false); err != nil {
		return honeyant.KindOf(err) == honeyant.Conflict, err
	}
	// A mere question would not end the session of a holder whose machine has died.
	alone := lock
	alone.Write = true
	r, err := lc.tryLock(ctx, ino, alone, true)
	if err == nil && (r.Granted && mayBeFirst || !r.Granted && r.Conflict.Session == lc.link.Current().Meta.ID() && onMount(r.Conflict.Owner)) {
		return false, nil
	}
	released := lc.Unlock(context.WithoutCancel(ctx), ino, lock)
	switch {
	case err != nil:
		return false, fault(ctx, name, "", err)
	case released != nil:
		return false, released
	}
	return false, honeyant.E(name, honeyant.Conflict, "", nil)
}
