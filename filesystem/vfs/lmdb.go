// This file lets a process join an open LMDB database only on the mount that already has it open.
// LMDB keeps its mutexes in a mapped file, and mappings on two mounts are not coherent, so even a
// second reader could cause lost commits.

package vfs

import (
	"context"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta/filelock"
)

// lmdbPoll is the pause between two tries while the first user sets the lock file up.
const lmdbPoll = 10 * time.Millisecond

// IsLMDBLock reports whether a lock may be the one that all users of an LMDB database share. That
// is the first byte of its lock file (mdb_env_excl_lock in mdb.c).
func (lc *lockCalls) IsLMDBLock(ino honeyant.Ino, lock filelock.Lock) bool {
	if lock.Kind != filelock.Posix || lock.Start != 0 || lock.End != 0 {
		return false
	}
	_, name := lc.client.names.of(ino)
	return name == "lock.mdb" || strings.HasSuffix(name, "-lock")
}

// JoinLMDB waits for that shared lock. It returns Conflict if the database is open on another
// machine, or if onMount does not hold for its user on this one.
func (lc *lockCalls) JoinLMDB(ctx context.Context, ino honeyant.Ino, lock filelock.Lock, onMount func(owner uint64) bool) error {
	ctx, cancel := lc.o.within(ctx)
	defer cancel()
	for {
		excluded, err := lc.join(ctx, ino, lock, onMount, true)
		if !excluded {
			if honeyant.KindOf(err) == honeyant.Conflict {
				lc.o.Log.Warn("refused to open an LMDB database that is open on another machine or mount", "inode", uint64(ino))
			}
			return err
		}
		if err := wait.For(ctx, lmdbPoll); err != nil {
			return fault(ctx, "volume.JoinLMDB", "", err)
		}
	}
}
