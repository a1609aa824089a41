package vfs_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/rpc/rpctest"
	format "github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/metaclient"
)

// lockRig is machines that have one file open, and programs that wait for its locks.
type lockRig struct {
	t     *testing.T
	c     *vfstest.Cluster
	v     []*vfs.Volume
	s     []*vfstest.Leased
	roads []*rpctest.Road // of short and even delays
	ino   honeyant.Ino

	programs sync.WaitGroup
	mu       sync.Mutex
	order    []uint64 // the owners, as they got their locks
}

func withLocks(t *testing.T, machines int, test func(r *lockRig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &lockRig{t: t, c: vfstest.NewSyncLogCluster(t, 3, 1<<30)}
		server := metaclient.NewServer(metaclient.ServerOptions{Leader: func() (*meta.Leader, bool) { return r.c.Leader, true }})
		for n := range machines {
			road := rpctest.NewRoad(rpctest.Within(1, server), time.Hour, 1, 1, 1)
			road.Most = time.Millisecond
			s := r.c.NewLeased(t, func(o *metaclient.Options) {
				o.Local, o.Caller, o.Candidates = nil, road, func() []honeyant.NodeID { return []honeyant.NodeID{1} }
				o.Level = func() format.Level { return format.Newest }
			})
			v := r.c.Open(t, func(o *vfs.Options) { o.Meta = s })
			time.Sleep(time.Second) // for its leases
			if n == 0 {
				closeFile(t, create(t, v, "f"))
			}
			f := open(t, v, "f", readWrite)
			defer f.Release(bg, 0)
			r.v, r.s, r.roads, r.ino = append(r.v, v), append(r.s, s), append(r.roads, road), f.Ino()
		}
		test(r)
		r.programs.Wait()
	})
}

func (r *lockRig) lock(machine int, l filelock.Lock) {
	r.t.Helper()
	if err := r.v[machine].SetLock(bg, r.ino, l, true); err != nil {
		r.t.Error(err)
	}
}

func (r *lockRig) unlock(machine int, l filelock.Lock) {
	r.t.Helper()
	if err := r.v[machine].Unlock(bg, r.ino, l); err != nil {
		r.t.Error(err)
	}
}

// job takes a lock, and holds it for a while.
func (r *lockRig) job(machine int, l filelock.Lock) {
	r.lock(machine, l)
	r.mu.Lock()
	r.order = append(r.order, l.Owner)
	r.mu.Unlock()
	time.Sleep(jobTime)
	r.unlock(machine, l)
}

const jobTime = 300 * time.Millisecond

// arrive starts a job, and lets it take its place.
func (r *lockRig) arrive(machine int, l filelock.Lock) {
	r.programs.Go(func() { r.job(machine, l) })
	time.Sleep(300 * time.Millisecond)
}

// finish waits for the jobs, and fails if the lock was unused for longer than idle in all.
func (r *lockRig) finish(freed time.Time, idle time.Duration, order ...uint64) {
	r.t.Helper()
	r.programs.Wait()
	if !slices.Equal(r.order, order) {
		r.t.Errorf("the locks went to %v, want %v", r.order, order)
	}
	if unused := time.Since(freed) - time.Duration(len(order))*jobTime; unused > idle {
		r.t.Errorf("the lock was unused for %v, want at most %v", unused, idle)
	}
}

func rangeLock(owner uint64, write bool, start, end uint64) filelock.Lock {
	l := posixLock(owner, write)
	l.Start, l.End = start, end
	return l
}

func TestWaitersOfOneMachineGoInOrder(t *testing.T) {
	for machines, idle := range map[int]time.Duration{1: 0, 2: 100 * time.Millisecond} { // with two, the leader grants the locks
		t.Run(fmt.Sprintf("%d machines", machines), func(t *testing.T) {
			withLocks(t, machines, func(r *lockRig) {
				r.lock(0, posixLock(1, true))
				for owner := range uint64(5) {
					r.arrive(0, posixLock(2+owner, true))
				}
				freed := time.Now()
				r.unlock(0, posixLock(1, true))
				r.job(0, posixLock(1, true))
				r.finish(freed, idle, 2, 3, 4, 5, 6, 1)
			})
		})
	}
}

func TestWaitersOfManyMachinesGoInOrder(t *testing.T) {
	for name, meanwhile := range map[string]func(*lockRig){
		"at once":      func(*lockRig) {},
		"much later":   func(*lockRig) { time.Sleep(30 * time.Second) },
		"a new leader": func(r *lockRig) { changeEpoch(r.c, nil); time.Sleep(3 * time.Second) },
		"an outage beyond the deadline": func(r *lockRig) {
			r.c.CutQuorum(true)
			time.Sleep(15 * time.Second)
			r.c.CutQuorum(false)
			time.Sleep(3 * time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withLocks(t, 3, func(r *lockRig) {
				r.lock(0, posixLock(1, true))
				for n, machine := range []int{2, 1, 0, 2, 2, 1} {
					r.arrive(machine, posixLock(uint64(2+n), true))
				}
				meanwhile(r)
				freed := time.Now()
				r.unlock(0, posixLock(1, true))
				kindIs(t, r.v[0].SetLock(bg, r.ino, posixLock(1, true), false), honeyant.Conflict)
				r.job(0, posixLock(1, true))
				r.finish(freed, 200*time.Millisecond, 2, 3, 4, 5, 6, 7, 1)
			})
		})
	}
}

func TestResumedWaitersKeepTheirOrder(t *testing.T) {
	withLocks(t, 1, func(r *lockRig) {
		r.lock(0, posixLock(1, true))
		r.arrive(0, posixLock(5, true))
		for _, rank := range []uint64{4, 2, 3} {
			r.programs.Go(func() {
				if err := r.v[0].WaitLock(bg, r.ino, posixLock(rank, true), rank, nil); err != nil {
					t.Error(err)
				}
				r.job(0, posixLock(rank, true))
			})
			synctest.Wait()
		}
		freed := time.Now()
		r.unlock(0, posixLock(1, true))
		r.finish(freed, 0, 2, 3, 4, 5)
	})
}

func TestWaitersAskLittle(t *testing.T) {
	withLocks(t, 2, func(r *lockRig) {
		r.lock(0, posixLock(1, true))
		for owner := range uint64(100) {
			r.programs.Go(func() { r.job(1, posixLock(2+owner, true)) })
		}
		time.Sleep(time.Second)
		before := r.s[1].All()
		time.Sleep(10 * time.Second)
		if n := r.s[1].All() - before; n > 11 {
			t.Errorf("100 waiters sent %d requests in 10 s", n)
		}
		r.unlock(0, posixLock(1, true))
	})
}

func TestASignalEndsTheWaitAndFreesItsPlace(t *testing.T) {
	for machine := range 2 {
		withLocks(t, 3, func(r *lockRig) {
			r.lock(0, posixLock(1, true))
			ctx, signal := context.WithCancel(bg)
			ended := make(chan error, 1)
			go func() { ended <- r.v[machine].SetLock(ctx, r.ino, posixLock(2, true), true) }()
			time.Sleep(300 * time.Millisecond)
			r.arrive(2, posixLock(3, true))
			r.arrive(machine, posixLock(4, true))
			signal()
			synctest.Wait()
			if len(ended) == 0 {
				t.Error("the wait goes on")
			}
			kindIs(t, <-ended, honeyant.Interrupted)
			time.Sleep(20 * time.Millisecond)
			freed := time.Now()
			r.unlock(0, posixLock(1, true))
			r.finish(freed, 50*time.Millisecond, 3, 4)
		})
	}
}

// Linux grants a free lock whoever waits. A holder that needs one more would otherwise wait for a
// waiter that waits for it.
func TestAWaiterHoldsNoFreeLockBack(t *testing.T) {
	for name, c := range map[string]struct{ held, wanted, next filelock.Lock }{
		"another range":  {rangeLock(1, true, 0, 0), rangeLock(2, true, 0, 9), rangeLock(3, true, 5, 5)},
		"a second read":  {posixLock(1, false), posixLock(2, true), posixLock(3, false)},
		"an upgrade":     {posixLock(1, false), posixLock(2, true), posixLock(1, true)},
		"the lock again": {posixLock(1, true), posixLock(2, true), posixLock(1, true)},
		"a wider lock":   {rangeLock(1, true, 0, 0), posixLock(2, true), posixLock(1, true)},
	} {
		for waiter := range 2 {
			t.Run(fmt.Sprint(name, waiter), func(t *testing.T) {
				withLocks(t, 2, func(r *lockRig) {
					r.lock(0, c.held)
					r.arrive(waiter, c.wanted)
					began := time.Now()
					r.lock(0, c.next)
					if took := time.Since(began); took > 20*time.Millisecond {
						t.Errorf("the free lock took %v", took)
					}
					r.unlock(0, c.next)
					r.unlock(0, c.held)
				})
			})
		}
	}
}

func TestAWaiterThatIsCutOffLosesItsTurn(t *testing.T) {
	withLocks(t, 3, func(r *lockRig) {
		r.lock(0, posixLock(1, true))
		r.arrive(1, posixLock(2, true))
		r.arrive(2, posixLock(3, true))
		r.roads[1].CutFor(3 * time.Second)
		freed := time.Now()
		r.unlock(0, posixLock(1, true))
		r.finish(freed, 3500*time.Millisecond, 3, 2)
	})
}

func TestAWaiterGetsTheLockOfASilentMachine(t *testing.T) {
	withLocks(t, 3, func(r *lockRig) {
		r.lock(0, posixLock(1, true))
		r.arrive(1, posixLock(2, true))
		r.roads[0].CutFor(6 * time.Second)
		r.finish(time.Now(), 4500*time.Millisecond, 2)
		time.Sleep(3 * time.Second)
	})
}

// Programs take random ranges, some with a timeout, while roads are cut and leaders change. No two
// conflicting locks are held at once, F_GETLK sees each that is, and every wait ends.
func TestRandomWaiters(t *testing.T) {
	for seed := range uint64(3) {
		withLocks(t, 3, func(r *lockRig) {
			for _, road := range r.roads {
				road.Bound(5*time.Millisecond, 10)
			}
			defer trouble(r.c, r.roads, seed, 2*time.Second, time.Second)()
			var cells [4]atomic.Int32 // 1 for each reader, and -1000 for a writer
			for owner := range uint64(9) {
				r.programs.Go(func() { r.lockAtRandom(rand.New(rand.NewPCG(seed, owner)), owner+1, cells[:]) })
			}
			r.programs.Wait()
		})
	}
}

func (r *lockRig) lockAtRandom(rng *rand.Rand, owner uint64, cells []atomic.Int32) {
	machine := int(owner) % len(r.v)
	for range 25 {
		time.Sleep(time.Duration(rng.Int64N(int64(time.Second))) * time.Duration(rng.IntN(2)))
		start := rng.IntN(len(cells))
		end := start + rng.IntN(len(cells)-start)
		l := rangeLock(owner, rng.IntN(3) > 0, uint64(start), uint64(end))
		limit := []time.Duration{30 * time.Millisecond, time.Minute, time.Minute}[rng.IntN(3)]
		ctx, cancel := context.WithTimeout(bg, limit)
		err := r.v[machine].SetLock(ctx, r.ino, l, true)
		cancel()
		if err != nil {
			if limit == time.Minute || honeyant.KindOf(err) != honeyant.Interrupted {
				r.t.Error(err)
			}
			continue
		}
		weight := int32(1)
		if l.Write {
			weight = -1000
		}
		for n := start; n <= end; n++ {
			if had := cells[n].Add(weight) - weight; had < 0 || had > 0 && l.Write {
				r.t.Errorf("%+v was granted beside a conflicting lock", l)
			}
		}
		test := rangeLock(100, true, l.Start, l.End)
		if free, _, err := r.v[rng.IntN(len(r.v))].GetLock(bg, r.ino, test); free || err != nil {
			r.t.Errorf("F_GETLK misses %+v: %v", l, err)
		}
		for n := start; n <= end; n++ {
			cells[n].Add(-weight)
		}
		r.unlock(machine, l)
		_, _, _ = r.v[rng.IntN(len(r.v))].GetLock(bg, r.ino, test) // it may bring a lease
	}
}
