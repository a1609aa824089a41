package vfs_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
)

var runNames atomic.Int64

// beginRun makes so many changes in dir that those which follow at once are bulk work, and stay in
// the journal. It leaves no name behind.
func beginRun(t testing.TB, v *vfs.Volume, dir honeyant.Ino) {
	t.Helper()
	for range 4 {
		name := fmt.Sprint("run", runNames.Add(1))
		mkdir(t, v, dir, name)
		if err := v.Rmdir(bg, dir, name); err != nil {
			t.Fatal(err)
		}
	}
}

// othersForgotten is longer than a directory counts as used by other machines.
const othersForgotten = 61 * time.Second

// nameLock takes a lock by making a name in dir. own is a file there that the caller has made.
type nameLock func(v *vfs.Volume, dir honeyant.Ino, name, own string) error

func byMaking(mode uint32, target string) nameLock {
	return func(v *vfs.Volume, dir honeyant.Ino, name, _ string) error {
		_, err := v.Make(bg, vfs.NewNode{Parent: dir, Name: name, Mode: mode, Target: target})
		return err
	}
}

var nameLocks = map[string]nameLock{
	"mkdir":   byMaking(honeyant.ModeDir, ""),
	"mknod":   byMaking(honeyant.ModeFile, ""),
	"symlink": byMaking(honeyant.ModeSymlink, "holder"),
	"O_EXCL": func(v *vfs.Volume, dir honeyant.Ino, name, _ string) error {
		_, f, err := v.Create(bg, vfs.NewNode{Parent: dir, Name: name}, readWrite, true)
		if err == nil {
			err = f.Release(bg, 0)
		}
		return err
	},
	"link": func(v *vfs.Volume, dir honeyant.Ino, name, own string) error {
		a, err := v.Lookup(bg, dir, own)
		if err == nil {
			_, err = v.Link(bg, a.Ino, dir, name)
		}
		return err
	},
	"RENAME_NOREPLACE": func(v *vfs.Volume, dir honeyant.Ino, name, own string) error {
		return v.Rename(bg, &meta.Rename{OldParent: dir, OldName: own, NewParent: dir, NewName: name, NoReplace: true})
	},
}

// rivals are two machines that want a lock in a directory. The first can be cut off.
type rivals struct {
	*testing.T
	c    *vfstest.Cluster
	a, b *vfs.Volume
	cut  *atomic.Bool
	dir  honeyant.Ino
}

func withRivals(t *testing.T, name string, test func(*rivals)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := &rivals{T: t, c: vfstest.NewSyncLogCluster(t, 2, 1<<30)}
			r.a, r.cut = wire(t, r.c)
			defer r.cut.Store(false)
			r.b, _ = r.c.OpenLeased(t, nil)
			r.dir = mkdir(t, r.a, honeyant.RootIno, "d")
			save(t, r.a, r.dir, "a", nil)
			save(t, r.a, r.dir, "b", nil)
			time.Sleep(time.Second)
			test(r)
		})
	})
}

func (r *rivals) ok(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

// cutOff lets the first machine's leases run out.
func (r *rivals) cutOff() {
	r.cut.Store(true)
	time.Sleep(2500 * time.Millisecond)
}

func TestNameUsedAsALockHasOneHolder(t *testing.T) {
	for when, before := range map[string]func(*rivals) (name string){
		"isolated": func(*rivals) string { return "x" },
		"after a run": func(r *rivals) string {
			beginRun(r, r.a, r.dir)
			time.Sleep(300 * time.Millisecond)
			return "x"
		},
		"named like a lock": func(r *rivals) string {
			beginRun(r, r.a, r.dir)
			return "x.lock"
		},
		"in a loop": func(r *rivals) string {
			for range 20 {
				mkdir(r, r.a, r.dir, "x")
				r.ok(r.a.Rmdir(bg, r.dir, "x"))
			}
			return "x"
		},
		"after a recall": func(r *rivals) string {
			names(r.T, r.b, r.dir)
			time.Sleep(30 * time.Second)
			beginRun(r, r.a, r.dir)
			return "x"
		},
		"where the other has a lease": func(r *rivals) string {
			for range 2 { // its cache answers the second, so nobody hears of that
				names(r.T, r.b, r.dir)
				time.Sleep(othersForgotten - 2*time.Second)
			}
			beginRun(r, r.a, r.dir)
			return "x"
		},
		"after a change at the leader": func(r *rivals) string {
			names(r.T, r.b, r.dir)
			time.Sleep(50 * time.Second)
			mkdir(r, r.a, r.dir, "rare") // recalls the other's lease
			time.Sleep(20 * time.Second)
			beginRun(r, r.a, r.dir)
			return "x"
		},
		"names=sync": func(r *rivals) string {
			_, err := meta.Do(bg, r.c.Leader.Direct(), &meta.SetPolicy{Volume: honeyant.MainVolume, Ino: honeyant.RootIno, Policy: honeyant.Policy{SyncNames: true}})
			r.ok(err)
			time.Sleep(2 * othersForgotten)
			beginRun(r, r.a, r.dir)
			return "x"
		},
	} {
		for how, take := range nameLocks {
			withRivals(t, when+"/"+how, func(r *rivals) {
				name := before(r)
				r.ok(take(r.a, r.dir, name, "a"))
				r.cutOff()
				kindIs(r.T, take(r.b, r.dir, name, "b"), honeyant.Exist)
			})
		}
	}
}

func TestReleaseOfANameIsNotLost(t *testing.T) {
	for how, release := range map[string]func(*rivals) error{
		"unlink": func(r *rivals) error { return r.a.Unlink(bg, r.dir, "a") },
		"rename": func(r *rivals) error {
			return r.a.Rename(bg, &meta.Rename{OldParent: r.dir, OldName: "a", NewParent: r.dir, NewName: "b"})
		},
	} {
		withRivals(t, how, func(r *rivals) {
			r.ok(release(r))
			r.cutOff()
			mkdir(r, r.b, r.dir, "a")
		})
	}
}

// A call that a cut catches on its way ends like any other that came second. Until then nobody sees
// its name.
func TestNameThatWasTakenMeanwhileExists(t *testing.T) {
	for how, take := range nameLocks {
		withRivals(t, how, func(r *rivals) {
			r.cut.Store(true)
			taken, seen := make(chan error), make(chan honeyant.Attr)
			go func() { taken <- take(r.a, r.dir, "x", "a") }()
			synctest.Wait()
			go func() {
				a, _ := r.a.Lookup(bg, r.dir, "x") // an error leaves it zero
				seen <- a
			}()
			r.cutOff()
			r.ok(take(r.b, r.dir, "x", "b"))
			r.cut.Store(false)
			kindIs(r.T, <-taken, honeyant.Exist)
			if got, want := (<-seen).Ino, lookup(r.T, r.b, r.dir, "x").Ino; got != want {
				r.Errorf("a lookup found inode %d, want %d", got, want)
			}
			syncDir(r.T, r.a, r.dir) // nothing that had succeeded is lost
		})
	}
}

func TestUnpackingStaysLocal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
		v, _ := c.OpenLeased(t, nil)
		const commit = time.Millisecond
		c.SlowCommits(commit)
		began := time.Now()
		for d := range 100 {
			dir := mkdir(t, v, honeyant.RootIno, fmt.Sprint(d))
			for f := range 3 {
				save(t, v, dir, fmt.Sprint(f), pattern(100, f))
			}
		}
		if waits := time.Since(began) / commit; waits > 10 {
			t.Errorf("waited for %d commits to make 400 names", waits)
		}
	})
}

// The bytes of a file that is being removed are not reported as lost, however long the removal
// waits for the leader.
func TestSlowRemovalLosesNothing(t *testing.T) {
	for name, remove := range map[string]func(*vfs.Volume) error{
		"unlink": func(v *vfs.Volume) error { return v.Unlink(bg, honeyant.RootIno, "f") },
		"replace": func(v *vfs.Volume) error {
			return v.Rename(bg, &meta.Rename{OldParent: honeyant.RootIno, OldName: "new", NewParent: honeyant.RootIno, NewName: "f"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
				v, _ := c.OpenLeased(t, nil)
				beginRun(t, v, honeyant.RootIno)
				closeFile(t, create(t, v, "new"))
				f := create(t, v, "f")
				time.Sleep(300 * time.Millisecond) // ends the run
				write(t, f, make([]byte, 20_000), 0)
				closeFile(t, f)
				c.SlowCommits(1200 * time.Millisecond) // the writeback begins meanwhile
				if err := errors.Join(remove(v), v.Sync(bg)); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// Callers outside the daemon's PID namespace cannot be told apart, so no call continues a run.
func TestNameOfAnUnknownThreadHasOneHolder(t *testing.T) {
	withRivals(t, "mkdir", func(r *rivals) {
		unknown := context.WithValue(bg, fence.UnknownThreadKey{}, true)
		for n := range 20 {
			_, err := r.a.Make(unknown, vfs.NewNode{Parent: r.dir, Name: fmt.Sprint(n), Mode: honeyant.ModeDir})
			r.ok(err)
		}
		r.cutOff()
		if err := nameLocks["mkdir"](r.b, r.dir, "19", ""); !errors.Is(err, honeyant.Exist) {
			r.Errorf("the second machine gets %v for the lock", err)
		}
	})
}
