package vfs_test

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/rpc/rpctest"
	"github.com/honeyant/honeyant/internal/seedtest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// countLeases checks that the leader counts as many exclusive leases as volumes hold, when all have
// had some rest: what it counts and nobody holds keeps others from it, and from leases at all when
// there are too many.
func countLeases(t *testing.T, c *vfstest.Cluster, volumes ...*vfs.Volume) {
	t.Helper()
	time.Sleep(time.Minute)
	held := 0
	for _, v := range volumes {
		held += v.Stats().Journal.Held
	}
	if counted := c.Leader.Leases().Exclusive; counted != held {
		t.Errorf("the leader counts %d exclusive leases, the volumes hold %d", counted, held)
	}
}

// Whatever three nodes do with the same and with own files, over good and bad ways to the leader,
// no exclusive lease is counted by the leader and held by nobody, or the other way round.
func TestLeasesAreHeldWhereTheyAreCounted(t *testing.T) {
	for _, troubled := range []bool{false, true} {
		t.Run(fmt.Sprintf("troubled=%v", troubled), func(t *testing.T) {
			seed := seedtest.One(t)
			synctest.Test(t, func(t *testing.T) {
				c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
				var volumes []*vfs.Volume
				var roads []*rpctest.Road
				for i := range 3 {
					v, _, r := openOverBoundedRoad(t, c, [2]uint64{seed, uint64(i)}, 6*time.Millisecond, 20, func(o *vfs.Options) {
						o.TakeNames = 40 * i // 0: as many as fit
						o.JournalMemory = 300_000
					})
					volumes, roads = append(volumes, v), append(roads, r)
				}
				end := func() {}
				if troubled {
					end = trouble(c, roads, seed, 500*time.Millisecond, 400*time.Millisecond)
				}
				var clients sync.WaitGroup
				for id := range 6 {
					clients.Go(func() { disorder(volumes[id%3], rand.New(rand.NewPCG(seed, uint64(id)))) })
				}
				clients.Wait()
				end()
				countLeases(t, c, volumes...)
				for i, v := range volumes { // nobody was out of touch for longer than leases last
					if lost := v.LostWrites(); len(lost) > 0 || v.Stats().Journal.Lost > 0 {
						t.Errorf("volume %d has lost %d changes: %+v", i, v.Stats().Journal.Lost, lost)
					}
				}
			})
		})
	}
}

// disorder works in some directories at random, mostly on names that are there. Errors are part of
// it.
func disorder(v *vfs.Volume, r *rand.Rand) {
	dir := func() honeyant.Ino {
		name := fmt.Sprint("d", r.IntN(4))
		a, err := v.Lookup(bg, honeyant.RootIno, name)
		if err != nil {
			a, _ = v.Make(bg, vfs.NewNode{Parent: honeyant.RootIno, Name: name, Mode: honeyant.ModeDir | 0o755})
		}
		return a.Ino
	}
	name := func() string { return fmt.Sprint("f", r.IntN(60)) }
	steps := 1500
	if testing.Short() {
		steps = 500
	}
	for range steps {
		if r.IntN(20) == 0 {
			time.Sleep(time.Duration(r.IntN(1500)) * time.Millisecond)
		}
		d := dir()
		a, err := v.Lookup(bg, d, name())
		switch r.IntN(12) {
		case 0, 1, 2:
			flags := vfs.OpenFlags{Write: true, Append: r.IntN(2) == 0}
			if _, f, err := v.Create(bg, vfs.NewNode{Parent: d, Name: name(), Mode: 0o644}, flags, false); err == nil {
				_, _ = f.WriteAt(bg, pattern(r.IntN(9000), 1), 0, vfs.WriteFlags{})
				_ = f.Flush(bg, 0)
				_ = f.Release(bg, 0)
			}
		case 3, 4:
			_ = v.Unlink(bg, d, name())
		case 5:
			_ = v.Rename(bg, &meta.Rename{OldParent: d, OldName: name(), NewParent: dir(), NewName: name()})
		case 6:
			if err == nil {
				_, _ = v.Link(bg, a.Ino, dir(), name())
			}
		case 7, 8:
			if err == nil {
				_, _ = v.SetAttr(bg, &meta.SetAttr{Ino: a.Ino, Valid: meta.SetMode, Mode: 0o600})
			}
		case 9:
			if err == nil {
				_, _ = v.SetAttr(bg, &meta.SetAttr{Ino: a.Ino, Valid: meta.SetSize, Size: uint64(r.IntN(20_000))})
			}
		case 10:
			if h, err := v.OpenDir(bg, d); err == nil {
				_ = h.Read(bg, 0, true, func(meta.DirEntry) bool { return true })
				h.Close()
			}
		case 11:
			sub := fmt.Sprint("s", r.IntN(3))
			if _, err := v.Make(bg, vfs.NewNode{Parent: d, Name: sub, Mode: honeyant.ModeDir | 0o755}); err != nil {
				_ = v.Rmdir(bg, d, sub)
			}
		}
	}
}

// More files than can be held are changed, one after the other and again: the leader counts those
// that are held, not all that were.
func TestManyFilesLeaveNoLeases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
		v, _ := c.OpenLeased(t, func(o *vfs.Options) { o.JournalMemory = 300_000 })
		d := mkdir(t, v, honeyant.RootIno, "d")
		const files = 2000
		for n := range files {
			save(t, v, d, fmt.Sprint(n), pattern(5, n))
		}
		for range 2 {
			time.Sleep(3 * time.Second)
			for n := range files {
				f, err := v.Open(bg, lookup(t, v, d, fmt.Sprint(n)).Ino, vfs.OpenFlags{Write: true, Append: true})
				if err != nil {
					t.Fatal(err)
				}
				write(t, f, pattern(5, n), 0)
				closeFile(t, f)
			}
		}
		countLeases(t, c, v)
	})
}

// A directory that grows past the memory for held records is returned.
func TestGrowingDirectoryIsEvicted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 1, 1<<30)
		v, _ := c.OpenLeased(t, func(o *vfs.Options) { o.JournalMemory = 100_000 })
		d := mkdir(t, v, honeyant.RootIno, "d")
		for n := range 2000 {
			save(t, v, d, fmt.Sprint(n), nil)
		}
		time.Sleep(10 * time.Second)
		if h := c.Leader.Holders(lease.OpenFile{Volume: honeyant.MainVolume, Ino: d}); len(h) > 0 && h[0].Exclusive {
			t.Errorf("it is still held: %+v", v.Stats().Journal)
		}
		if n := list(t, v, d); n != 2000 {
			t.Errorf("%d names", n)
		}
	})
}
