package vfs_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
)

func TestMappedWritesWithoutALockAreNoted(t *testing.T) {
	oneByte := filelock.Lock{Kind: filelock.Posix, Owner: 1, Write: true, Start: 100, End: 100}
	shared := filelock.Lock{Kind: filelock.Posix, Owner: 1, Start: 100, End: 100}
	whole := filelock.Lock{Kind: filelock.Flock, Owner: 1, Write: true, End: 1<<63 - 1}
	for name, c := range map[string]struct {
		lock   *filelock.Lock
		unlock string // before or after the write, or beside the lock
		listed bool
	}{
		"no lock":                  {nil, "", true},
		"a byte that stays locked": {&oneByte, "", true}, // as LMDB marks its process
		"a record lock":            {&oneByte, "after", false},
		"an earlier record lock":   {&oneByte, "before", false}, // as SQLite takes on its -shm file
		"a read lock":              {&shared, "after", true},
		"an earlier read lock":     {&shared, "before", true},
		"an unlock of nothing":     {&oneByte, "beside", true},
		"a lock on all":            {&whole, "", false},
		"a late writeback":         {&whole, "before", false},
	} {
		synctest.Test(t, func(t *testing.T) {
			v, _ := vfstest.NewSyncLogCluster(t, 2, 1<<30).OpenLeased(t, nil)
			ok := func(err error) {
				if err != nil {
					t.Fatal(name, err)
				}
			}
			f, opened := create(t, v, "f"), time.Now()
			write(t, f, pattern(4096, 1), 0)
			time.Sleep(time.Minute)
			if c.lock != nil {
				ok(v.SetLock(bg, f.Ino(), *c.lock, false))
			}
			if c.unlock == "before" {
				ok(v.Unlock(bg, f.Ino(), *c.lock))
			}
			_, err := f.WriteAt(bg, pattern(4096, 2), 0, vfs.WriteFlags{Cached: true, By: t})
			ok(err)
			if c.unlock == "beside" {
				ok(v.Unlock(bg, f.Ino(), filelock.Lock{Kind: filelock.Posix, Owner: 1, Start: 200, End: 200}))
			}
			if c.unlock == "after" {
				ok(v.Unlock(bg, f.Ino(), *c.lock))
			}
			time.Sleep(time.Minute)
			closeFile(t, f)
			list := v.Mappings()
			if len(list) > 0 != c.listed {
				t.Fatalf("%s: %+v", name, list)
			}
			for _, m := range list {
				if m.Name != "f" || !m.Opened.Equal(opened) || m.Wrote.Sub(opened) != time.Minute || m.Closed.Sub(opened) != 2*time.Minute {
					t.Errorf("%s: %+v", name, m)
				}
			}
		})
	}
}

// A program that starts again must not wipe out what its last run did.
func TestMappingsOfEarlierOpensStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, _ := vfstest.NewSyncLogCluster(t, 2, 1<<30).OpenLeased(t, nil)
		closeFile(t, create(t, v, "f"))
		for n := range 6 {
			f := open(t, v, "f", readWrite)
			for range 2 {
				if _, err := f.WriteAt(bg, pattern(100, n), 0, vfs.WriteFlags{Cached: true, By: t}); err != nil {
					t.Fatal(err)
				}
			}
			closeFile(t, f)
			if list := v.Mappings(); len(list) != min(n+1, 4) {
				t.Fatalf("%+v", list)
			}
		}
		time.Sleep(time.Hour + time.Second)
		if len(v.Mappings()) > 0 {
			t.Error("they stay for more than an hour")
		}
	})
}

// A service fails over. Its old machine writes on, learns of that, and closes the file last.
func TestFencedMappingEndsAtTheLastContact(t *testing.T) {
	for _, locks := range []bool{false, true} {
		withClaimants(t, func(t *testing.T, a, b claimant) {
			a.put("db/f")
			a.ok(a.take("db", false))
			dir := b.ino("db")
			f, err := a.v.Open(bg, a.ino("db/f"), readWrite)
			a.ok(err)
			f.Guard(1, fence.Users{}, func() {})
			if locks {
				lock := filelock.Lock{Kind: filelock.Posix, Owner: 1, Write: true, Start: 100, End: 100}
				f.Locking(lock)
				a.ok(a.v.SetLock(bg, f.Ino(), lock, false))
			}
			writeBack := func() error {
				_, err := f.WriteAt(bg, []byte("new"), 0, vfs.WriteFlags{Cached: true, By: t})
				return err
			}
			a.ok(writeBack())
			time.Sleep(time.Minute)

			resumed, paused := make(chan struct{}), time.Now()
			a.before(meta.CodeListOwners, func() { <-resumed })
			time.AfterFunc(2*time.Second, func() { _ = writeBack() })
			_, err = vfs.OwnersOf(b.v).Take(bg, dir, "", true)
			time.Sleep(time.Minute)
			close(resumed)
			a.ok(err, a.v.Reset(bg, a.c.NewLeased(t, nil)))
			time.Sleep(time.Minute)
			if writeBack() == nil {
				t.Error("the old owner still writes")
			}
			_ = f.Release(bg, 0)
			list := a.v.Mappings()
			if len(list) != 1 || list[0].Closed.After(paused) || paused.Sub(list[0].Closed) > 10*time.Second || list[0].Wrote.After(paused) {
				t.Errorf("locks: %v; paused at %v: %+v", locks, paused, list)
			}
		})
	}
}
