package sim_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/test/sim"
)

// tally is a number in a file. Programs open the file, lock it, raise the number, sync and close.
type tally struct {
	c   *sim.Cluster
	ino honeyant.Ino
	// sync stands between a write and its unlock. It may return what must follow the unlock.
	sync func(context.Context, *vfs.File) (after func(), err error)

	mu     sync.Mutex
	synced map[uint64]honeyant.NodeID // who has counted to each number
	logged int                        // syncs that needed no commit
}

func newTally(c *sim.Cluster) *tally {
	mountAll(c)
	m := claimantOn(c, 1)
	mustAll(c, m.Put(context.Background(), "count", make([]byte, 8)))
	a, err := m.Stat(context.Background(), "count")
	mustAll(c, err)
	fsync := func(ctx context.Context, f *vfs.File) (func(), error) { return nil, f.Fsync(ctx, false) }
	return &tally{c: c, ino: a.Ino, sync: fsync, synced: map[uint64]honeyant.NodeID{}}
}

func (y *tally) count(ctx context.Context, id honeyant.NodeID, v *vfs.Volume) (err error) {
	if _, err := v.Lookup(ctx, honeyant.RootIno, "count"); err != nil {
		return err
	}
	f, err := v.Open(ctx, y.ino, vfs.OpenFlags{Read: true, Write: true})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Flush(ctx, 1), f.Release(ctx, 0)) }()
	lock := filelock.Lock{Kind: filelock.Posix, Write: true, Owner: 1, End: math.MaxInt64}
	f.Guard(0, fence.Users{}, func() {})
	f.Locking(lock)
	if err := v.SetLock(ctx, y.ino, lock, true); err != nil {
		return err
	}
	var p [8]byte
	if _, err := f.ReadAt(ctx, p[:], 0); err != nil && err != io.EOF {
		return err
	}
	n := binary.BigEndian.Uint64(p[:]) + 1
	if _, err := f.WriteAt(ctx, binary.BigEndian.AppendUint64(nil, n), 0, vfs.WriteFlags{}); err != nil {
		return err
	}
	after, err := y.sync(ctx, f)
	if after != nil {
		defer after()
	}
	logged := v.Stats().DirtyBytes > 0
	if err := errors.Join(err, v.Unlock(f.Through(ctx), y.ino, lock)); err != nil {
		return err
	}
	y.mu.Lock()
	defer y.mu.Unlock()
	if other, again := y.synced[n]; again {
		y.c.TB.Errorf("%v has counted to %d, which %v had synced", id, n, other)
	}
	y.synced[n] = id
	if logged {
		y.logged++
	}
	return nil
}

// run counts on each machine until that fails, or stop is called.
func (y *tally) run(machines ...honeyant.NodeID) (stop func() error) {
	var wg sync.WaitGroup
	errs, ended := make([]error, len(machines)), make(chan struct{})
	for i, id := range machines {
		v := y.c.Host(id).Volume()
		wg.Go(func() {
			for errs[i] == nil {
				select {
				case <-ended:
					return
				case <-time.After(100 * time.Microsecond):
					errs[i] = y.count(context.Background(), id, v)
				}
			}
		})
	}
	return func() error { close(ended); wg.Wait(); return errors.Join(errs...) }
}

// check reads the number on a machine, and returns how long that took.
func (y *tally) check(id honeyant.NodeID) time.Duration {
	y.c.TB.Helper()
	y.mu.Lock()
	least := slices.Max(append(slices.Collect(maps.Keys(y.synced)), 0))
	y.mu.Unlock()
	began := time.Now()
	got, err := sim.Files{Host: y.c.Host(id)}.Get(context.Background(), "count")
	if err != nil || len(got) != 8 || binary.BigEndian.Uint64(got) < least {
		y.c.TB.Fatalf("%v reads %x, but %x was synced: %v\nlogs on %v, %+v", id, got, least, err, logsOn(y.c), status(y.c))
	}
	return time.Since(began)
}

func withTally(t *testing.T, test func(c *sim.Cluster, y *tally)) {
	sim.Run(t, sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
		spreadOut(c, 500*time.Microsecond)
		for _, h := range c.Hosts() {
			h.Disk.Slow(time.Millisecond)
		}
		test(c, newTally(c))
	})
}

func TestAFileThatIsOpenedForEachSyncGetsALog(t *testing.T) {
	for name, machines := range map[string][]honeyant.NodeID{"alone": ids(4), "in turns": ids(4, 1), "three": ids(4, 1, 2)} {
		t.Run(name, func(t *testing.T) {
			withTally(t, func(c *sim.Cluster, y *tally) {
				stop := y.run(machines...)
				sim.Sleep(4 * time.Second)
				mustAll(c, stop())
				by := map[honeyant.NodeID]int{}
				for _, id := range y.synced {
					by[id]++
				}
				all := len(y.synced)
				t.Logf("%d of %d syncs were logged: %v", y.logged, all, by)
				if y.logged < all/2 || slices.ContainsFunc(machines, func(id honeyant.NodeID) bool { return by[id] < all/8 }) {
					t.Error("want most in a log, and a share for each machine")
				}
				y.check(3)
			})
		})
	}
}

// The writer could take the lease again, and list another log, while a reader waited for a replay.
func TestLogsKeepNoReaderOut(t *testing.T) {
	withTally(t, func(c *sim.Cluster, y *tally) {
		d := newDatabase(c, 4)
		defer d.ordered()()
		stop := y.run(4)
		for range 20 {
			sim.Sleep(time.Duration(c.Rand.IntN(400)) * time.Millisecond)
			began := time.Now()
			_, err := claimantOn(c, 2).Stat(context.Background(), databasePath)
			if stat, read := time.Since(began), y.check(3); err != nil || max(stat, read) > 500*time.Millisecond {
				t.Errorf("readers waited %v for the open file, and %v for the reopened one: %v", stat, read, err)
			}
		}
		mustAll(c, stop())
	})
}

// The power fails at any step of a turn, while machines die and links fail.
func TestCountsInTurnsUnderTrouble(t *testing.T) {
	withTally(t, func(c *sim.Cluster, y *tally) {
		for round := range 6 {
			spreadOut(c, time.Millisecond)
			mountAll(c)
			first := honeyant.NodeID(1 + c.Rand.IntN(3))
			stop := y.run(4, first)
			trouble(c, round%3/2)
			sim.Sleep(time.Duration(500_000+c.Rand.IntN(300_000)) * time.Microsecond)
			dead := ids(4, first)[c.Rand.IntN(2):]
			c.PowerOff(dead...)
			y.check(another(c, 4, first))
			_ = stop() // the power cut
			for _, id := range dead {
				c.Start(id)
			}
			c.Settle()
		}
		awaitSafe(c)
		y.check(4)
		fsck(c)
	})
}

// An unlock is durable if other machines use the file, although they wait before they open it.
func TestUnlockInTurnsNeedsNoFsync(t *testing.T) {
	withTally(t, func(c *sim.Cluster, y *tally) {
		y.sync = func(context.Context, *vfs.File) (func(), error) { return nil, nil }
		for range 4 {
			mountAll(c)
			other := another(c, 4, c.Leader().ID)
			stop := y.run(4, other)
			sim.Sleep(time.Duration(1_500_000+c.Rand.IntN(300_000)) * time.Microsecond)
			c.PowerOff(4, other)
			y.check(c.Leader().ID)
			_ = stop() // the power cut
			c.Start(4)
			c.Start(other)
			c.Settle()
		}
	})
}

// Another thread's fsync has sent the bytes to the log. No disk syncs in less than 1 ms.
func TestUnlockInTurnsAwaitsAnAppend(t *testing.T) {
	withTally(t, func(c *sim.Cluster, y *tally) {
		inTurns := time.Now().Add(time.Second)
		var early atomic.Int64
		y.sync = func(ctx context.Context, f *vfs.File) (func(), error) {
			began, synced := time.Now(), make(chan error)
			go func() { synced <- f.Fsync(ctx, false) }()
			sim.Sleep(100 * time.Microsecond)
			return func() {
				if began.After(inTurns) && time.Since(began) < time.Millisecond {
					early.Add(1)
				}
				if err := <-synced; err != nil {
					t.Error(err)
				}
			}, nil
		}
		stop := y.run(4, 1)
		sim.Sleep(2 * time.Second)
		if mustAll(c, stop()); early.Load() > 0 || y.logged < len(y.synced)/2 {
			t.Errorf("of %d counts, %d were logged, and %d unlocked before they were durable", len(y.synced), y.logged, early.Load())
		}
	})
}

// A listing with attributes needs all leases back at once, and each writer takes its own again.
func TestBusyFilesCanBeListed(t *testing.T) {
	withTally(t, func(c *sim.Cluster, _ *tally) {
		var writers sync.WaitGroup
		defer writers.Wait()
		ctx, stop := context.WithCancel(context.Background())
		defer stop()
		for i := range 6 {
			m, name := claimantOn(c, ids(4, 1)[i%2]), fmt.Sprint("db", i)
			mustAll(c, m.create("", name))
			d := &database{c: c, h: m.Host, f: m.open(name), rng: rand.New(rand.NewPCG(c.Seed, uint64(i)))}
			writers.Go(func() {
				for ctx.Err() == nil {
					if d.acked = nil; d.try() != nil {
						t.Error("a commit has failed")
						return
					}
				}
			})
		}
		var worst time.Duration
		for range 10 {
			sim.Sleep(time.Duration(c.Rand.IntN(400)) * time.Millisecond)
			began, names := time.Now(), 0
			dir, err := c.Host(3).Volume().OpenDir(ctx, honeyant.RootIno)
			mustAll(c, err)
			mustAll(c, dir.Read(ctx, 0, true, func(meta.DirEntry) bool { names++; return true }))
			dir.Close()
			if worst = max(worst, time.Since(began)); worst > 500*time.Millisecond || names < 7 {
				t.Fatalf("%d names after %v", names, worst)
			}
		}
		t.Log(worst)
	})
}

// A file is deleted in the middle of a turn, under a quota. The trash has every count.
func TestCountsInTurnsWithQuotaAndTrash(t *testing.T) {
	withTally(t, func(c *sim.Cluster, y *tally) {
		awaitTrash(c)
		ctx, m := c.TB.Context(), claimantOn(c, 2)
		root := api.PathRequest{Path: "/", InVolume: true}
		mustAll(c, c.Leader().Command("quota.set", api.QuotaRequest{PathRequest: root, Bytes: new(int64(1 << 20))}, nil))
		stop := y.run(4, 1)
		sim.Sleep(time.Duration(1_500_000+c.Rand.IntN(300_000)) * time.Microsecond)
		if err := m.Create(ctx, "large", make([]byte, 1<<20+1)); !errors.Is(err, honeyant.Quota) {
			t.Errorf("past the quota: %v", err)
		}
		mustAll(c, m.Remove(ctx, "count"))
		if err := stop(); !errors.Is(err, honeyant.NotExist) && !errors.Is(err, honeyant.Stale) { // Stale: after the lookup
			t.Errorf("counting ended with %v", err)
		}
		if y.logged < len(y.synced)/2 {
			t.Errorf("%d of %d syncs were logged", y.logged, len(y.synced))
		}
		c.PowerOff(4)
		mustAll(c, m.Remove(ctx, "large"), m.Sync(ctx))
		mustAll(c, c.Leader().Command("trash.undelete", trash.Wanted{Path: "count"}, nil))
		y.check(3)
		c.Start(4)
		awaitSafe(c)
		fsck(c)
	})
}

// The lease was granted while another machine had the file open. Nothing tells its holder of the
// close, and a database that takes no more locks would keep that lease for good.
func TestLogBeginsAfterTheOthersHaveClosed(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		ctx, d := context.Background(), newDatabase(c, 2)
		other, lock := claimantOn(c, 1).open(databasePath), filelock.Lock{Kind: filelock.Posix, Write: true, Owner: 1, End: math.MaxInt64}
		for range 20 {
			d.f.Locking(lock)
			mustAll(c, d.h.Volume().SetLock(ctx, d.f.Ino(), lock, true), d.try(), d.h.Volume().Unlock(d.f.Through(ctx), d.f.Ino(), lock))
		}
		mustAll(c, other.Release(ctx, 0))
		d.fillLog()
		c.PowerOff(2)
		d.check(1, databasePath)
	})
}
