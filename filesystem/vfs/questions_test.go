package vfs_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// commits counts the changes that a session has sent.
func commits(s *vfstest.Leased) (n int64) {
	for code := range meta.CodeLookup {
		n += s.Calls[code].Load()
	}
	return n
}

func wantFree(t *testing.T, v *vfs.Volume, ino honeyant.Ino, want bool) {
	t.Helper()
	if free, _, err := v.GetLock(bg, ino, posixLock(99, true)); free != want || err != nil {
		t.Errorf("F_GETLK says free: %v, %v", free, err)
	}
}

func TestGetLockOfNewFilesSendsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, asked, _, d := twoNodes(t)
		inos := []honeyant.Ino{save(t, a, d, "flushed", nil)}
		time.Sleep(2 * time.Second)
		inos = append(inos, save(t, a, d, "pending", nil))
		before := asked.All()
		for _, ino := range inos {
			wantFree(t, a, ino, true)
		}
		if n := asked.All() - before; n != 0 {
			t.Errorf("%d requests", n)
		}
	})
}

func TestGetLockAsksOnceAndSeesTheNextLock(t *testing.T) {
	for name, locker := range map[string]int{"of another machine": 0, "of its own": 1} {
		t.Run(name, func(t *testing.T) {
			withLocks(t, 2, func(r *lockRig) {
				for range 5 { // the later locks are delegated
					before := r.s[1].Calls[meta.CodeGetLock].Load()
					r.lock(locker, posixLock(1, false))
					wantFree(t, r.v[1], r.ino, false)
					r.unlock(locker, posixLock(1, false))
					for range 10 {
						wantFree(t, r.v[1], r.ino, true)
					}
					if n := r.s[1].Calls[meta.CodeGetLock].Load() - before; n > 2 {
						t.Errorf("%d requests for two states", n)
					}
				}
			})
		})
	}
}

func TestGetLockTrustsNoLapsedLease(t *testing.T) {
	for name, lapse := range map[string]func(*lockRig){
		"a cut":        func(r *lockRig) { r.roads[1].CutFor(3 * time.Second) },
		"a new leader": func(r *lockRig) { changeEpoch(r.c, nil) },
	} {
		t.Run(name, func(t *testing.T) {
			withLocks(t, 2, func(r *lockRig) {
				wantFree(t, r.v[1], r.ino, true)
				lapse(r)
				r.lock(0, posixLock(1, false))
				wantFree(t, r.v[1], r.ino, false)
			})
		})
	}
}

// A lock needs no open, so the silent maker of a file may keep its lease beside one.
func TestGetLockSeesWhatWasLockedDuringASilence(t *testing.T) {
	withLocks(t, 2, func(r *lockRig) {
		t := r.t
		d := mkdir(t, r.v[0], honeyant.RootIno, "d")
		save(t, r.v[0], d, "first", nil)
		ino := save(t, r.v[0], d, "new", nil)
		time.Sleep(2 * time.Second)
		r.roads[0].CutFor(3 * time.Second)
		if _, err := r.c.NewSession(t).Do(bg, &meta.Lock{Volume: honeyant.MainVolume, Ino: ino, Lock: posixLock(1, true)}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(4 * time.Second)
		wantFree(t, r.v[0], ino, false)
	})
}

func TestGetLockFlushesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
		v, asked := c.OpenLeased(t, nil)
		f := create(t, v, "f") // by the leader
		defer closeFile(t, f)
		for mode := range uint32(3) {
			if _, err := v.SetAttr(bg, &meta.SetAttr{Ino: f.Ino(), Valid: meta.SetMode, Mode: 0o600 + mode}); err != nil {
				t.Fatal(err)
			}
		}
		if v.Stats().Journal.Local == 0 {
			t.Fatal("no change is pending: this tests nothing")
		}
		before := commits(asked)
		wantFree(t, v, f.Ino(), true)
		if n := commits(asked) - before; n != 0 {
			t.Errorf("%d commits", n)
		}
	})
}

func TestStatFSCountsPendingChangesAndCommitsNone(t *testing.T) {
	withQuota(t, record.Amount{Bytes: 1 << 30, Files: 1e6}, func(r *quotaRig) {
		r.want(nil, r.fs[0].Mkdir("q/inner"))
		inner := r.set("q/inner", record.Amount{Bytes: 1 << 29, Files: 1e5})
		r.want(nil, r.grow(1, "q/other", 0, 1)) // another machine has credit too
		r.want(nil, r.v[1].Sync(bg))
		for n := range uint64(50) {
			r.want(nil, r.grow(0, fmt.Sprint("q/inner/", n), 0, 3000))
			time.Sleep(97 * time.Millisecond) // through flushes, and returns of the credit
			synctest.Wait()
			before := commits(r.s[0])
			for dir, more := range map[honeyant.Ino][2]uint64{inner: {}, r.q: {2, 1}} {
				s, err := r.v[0].StatFSAt(bg, dir)
				if err != nil || s.Files != n+1+more[0] || s.UsedBytes != 3000*(n+1)+more[1] {
					t.Fatalf("after %d files: %+v, %v", n+1, s, err)
				}
			}
			if made := commits(r.s[0]) - before; made != 0 {
				t.Fatalf("statfs made %d commits", made)
			}
		}
	})
}
