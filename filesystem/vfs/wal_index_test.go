package vfs_test

import (
	"errors"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta/filelock"
)

func indexLock(owner uint64) filelock.Lock {
	return filelock.Lock{Kind: filelock.Posix, Owner: owner, Start: 128, End: 128}
}

func TestOnlyTheHoldersMachineJoinsALock(t *testing.T) {
	withRivals(t, "index", func(r *rivals) {
		t := r.T
		ino, other := save(t, r.a, r.dir, "db-shm", []byte("index")), save(t, r.a, r.dir, "records", nil)
		if !r.a.IsWALIndexLock(ino, indexLock(1)) || r.a.IsWALIndexLock(other, indexLock(1)) {
			t.Error("the name does not decide what an index is")
		}
		// The hundreds of an owner stand for its mount.
		join := func(v *vfs.Volume, owner uint64, want error) {
			t.Helper()
			err := v.JoinLock(bg, ino, indexLock(owner), func(holder uint64) bool { return holder/100 == owner/100 })
			has := len(v.OwnLocks(ino, indexLock(owner))) > 0
			if !errors.Is(err, want) || has != (want == nil) {
				t.Fatalf("owner %d gets %v, want %v; has the lock: %v", owner, err, want, has)
			}
		}
		if err := errors.Join(r.a.Sync(bg), r.a.SetLock(bg, ino, indexLock(1), false)); err != nil {
			t.Fatal(err)
		}
		join(r.a, 2, nil)
		join(r.b, 3, honeyant.Conflict)
		join(r.a, 101, honeyant.Conflict)
		join(r.a, 4, nil)

		// The index of a dead machine must be rebuilt, by a connection that finds no holder.
		r.cut.Store(true)
		time.Sleep(5 * time.Second)
		join(r.b, 3, honeyant.Conflict)
		alone := indexLock(3)
		alone.Write = true
		if free, holder, err := r.b.GetLock(bg, ino, alone); !free {
			t.Fatalf("the silent machine still has the lock: %+v, %v", holder, err)
		}
	})
}
