package roundtrips

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/kernelcache"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/test/sim"
)

var sharedDirLimits = map[string]float64{
	"the first renames on two machines, each":         3.2,
	"renames on two machines, each":                   2.1,
	"such a rename, in reads":                         0,
	"such a rename, in requests for exclusive leases": 0,
	"such a rename, in commits":                       1,

	"creates by 8 processes on two machines, each": 0.5,
	"such a create, in commits":                    0.1,

	"stat beside a writer, with 300 cached names": 6,
	"that stat, in lookups":                       1,
	"that stat, in pages of the listing":          2,
}

// The leader's own changes leave no gap in which a listing could get a lease. So the other machine
// looks its names up, and each lookup may wait for a change.
var besideLeaderLimits = map[string]float64{
	"the first renames on two machines, each":         5,
	"renames on two machines, each":                   5,
	"such a rename, in reads":                         1,
	"such a rename, in requests for exclusive leases": 0.1,
	"such a rename, in commits":                       1,
}

// Two machines change one directory.
func TestSharedDirectories(t *testing.T) {
	t.Run("renames", func(t *testing.T) { check(t, sharedDirLimits, sharedRenames) })
	t.Run("renames beside the leader", func(t *testing.T) {
		check(t, besideLeaderLimits, func(c *colony) {
			c.b = c.store
			sharedRenames(c)
		})
	})
	t.Run("creates", func(t *testing.T) { check(t, sharedDirLimits, sharedCreates) })
	t.Run("stat", func(t *testing.T) { check(t, sharedDirLimits, statBesideWriter) })
}

// requests counts what some machines send to the leader.
type requests struct{ reads, lookups, pages, takes, commits atomic.Int64 }

// countRequests replaces the tracer on the links from the given machines.
func (c *colony) countRequests(machines ...honeyant.NodeID) *requests {
	r := new(requests)
	for _, from := range machines {
		c.World.Tap(from, c.Leader().ID, func(p rpc.Proto, b []byte) []byte {
			if p == rpc.ProtoMeta {
				for _, f := range framesOf(b) {
					r.add(f.op())
				}
			}
			return b
		})
	}
	return r
}

func (r *requests) add(op meta.Op) {
	switch op.(type) {
	case nil:
		return
	case *meta.Take:
		r.takes.Add(1)
		return
	case *meta.Lookup:
		r.lookups.Add(1)
	case *meta.ReadDir:
		r.pages.Add(1)
	}
	if meta.ReadOnly(op) {
		r.reads.Add(1)
	} else {
		r.commits.Add(1)
	}
}

// onBoth runs work on A and B, of which B begins later.
func (c *colony) onBoth(lag time.Duration, work func(p thread, machine int)) {
	var both sync.WaitGroup
	for machine, p := range []thread{c.a, c.b} {
		both.Go(func() {
			sim.Sleep(time.Duration(machine) * lag)
			work(p, machine)
		})
	}
	both.Wait()
}

// sharedRenames counts once both machines know of each other.
func sharedRenames(c *colony) {
	const first, counted = 40, 100
	name := func(dir string, machine, i int) string { return fmt.Sprint(dir, "/", machine, "-", i) }
	move := func(from, count int) {
		c.onBoth(trip*2/3, func(p thread, machine int) {
			for i := from; i < from+count; i++ {
				p.rename(name("from", machine, i), name("to", machine, i))
			}
		})
	}
	c.a.mkdirAll("from")
	c.a.mkdirAll("to")
	for i := range 2 * (first + counted) {
		c.a.create(name("from", i%2, i/2), 100)
	}
	c.b.listLong("from")
	c.spread(trip)
	c.once("the first renames on two machines, each", first, func() { move(0, first) })
	sent := c.countRequests(machineA, machineB)
	c.once("renames on two machines, each", counted, func() { move(first, counted) })
	c.record("such a rename, in reads", float64(sent.reads.Load())/(2*counted))
	c.record("such a rename, in requests for exclusive leases", float64(sent.takes.Load())/(2*counted))
	c.record("such a rename, in commits", float64(sent.commits.Load())/(2*counted))
	c.wantEntries("from", 0)
	c.wantEntries("to", 2*(first+counted))
}

func (c *colony) wantEntries(dir string, want int) {
	if got := len(c.store.list(dir)); got != want {
		c.TB.Errorf("%s has %d entries, want %d", dir, got, want)
	}
}

func sharedCreates(c *colony) {
	const processes, files, earlier = 8, 480, 4
	c.a.mkdirAll("shared")
	for i := range earlier { // from which each learns that the other has a lease
		c.b.listLong("shared")
		c.a.listLong("shared")
		[]thread{c.a, c.b}[i%2].create(fmt.Sprint("shared/", i), 100)
		sim.Sleep(1500 * time.Millisecond)
	}
	c.spread(trip)
	sent := c.countRequests(machineA, machineB)
	c.once("creates by 8 processes on two machines, each", files, func() {
		c.onBoth(0, func(p thread, machine int) {
			p.parallel(processes, files, func(p thread, i int) {
				f := p.open(fmt.Sprint("shared/", machine, "-", i), syscall.O_WRONLY|syscall.O_CREAT|syscall.O_TRUNC)
				f.pwrite(4096)
				f.close()
				sim.Sleep(4 * time.Millisecond) // its own work, or one turn would do for all
			})
		})
	})
	c.a.settle()
	c.b.settle()
	c.record("such a create, in commits", float64(sent.commits.Load())/(2*files))
	c.wantEntries("shared", 2*files+earlier)
}

// statBesideWriter has A's kernel cache the names of files that A has just made. B then keeps
// creating files there, so that A gets no lease.
func statBesideWriter(c *colony) {
	const files = 300
	c.a.mkdirAll("busy")
	c.b.listLong("busy")
	c.spread(trip)
	for i := range files {
		c.a.open(fmt.Sprint("busy/", i), syscall.O_WRONLY|syscall.O_CREAT).close()
	}
	c.a.settle()
	dir := c.a.stat("busy").Ino
	names := c.a.cacheNames(dir)
	defer names.stop()

	var done atomic.Bool
	var writing sync.WaitGroup
	defer writing.Wait()
	defer done.Store(true)
	writing.Go(func() {
		for i := 0; !done.Load(); i++ {
			c.b.open(fmt.Sprint("busy/new", i), syscall.O_WRONLY|syscall.O_CREAT).close()
			sim.Sleep(time.Millisecond)
		}
	})
	sim.Sleep(10 * trip)
	sent := c.countRequests(machineA)
	c.each("stat beside a writer, with 300 cached names", 1, 0, nil, func(int) {
		c.a.getAttr(dir)
		verify := names.BeforeSearch(dir)
		if verify == nil {
			c.TB.Error("no name is in doubt")
		}
		c.a.check(verify.Run(names.do))
	})
	c.record("that stat, in lookups", float64(sent.lookups.Load()))
	c.record("that stat, in pages of the listing", float64(sent.pages.Load()))
}

// cachedNames is the part of a mount that lets the kernel cache names.
type cachedNames struct {
	*kernelcache.Cache
	p    thread
	stop func()
}

// cacheNames gives all names of a directory a timeout.
func (p thread) cacheNames(dir honeyant.Ino) *cachedNames {
	k := &cachedNames{p: p, Cache: kernelcache.New(kernelcache.Config{
		Calm: time.Second, Log: slog.New(slog.DiscardHandler), Idle: func(uint32) bool { return true },
	})}
	k.Connect()
	k.Enable()
	d, err := p.v.OpenDir(p.ctx, dir)
	p.check(err)
	defer d.Close()
	_, k.stop = p.v.Keep(func(_ context.Context, inos []honeyant.Ino, why metacache.Cause) {
		_ = k.Recalled(inos, why == metacache.ChangedRemotely).Run(k.do)
	})
	p.check(d.Read(p.ctx, 0, false, func(e meta.DirEntry) bool {
		lease := func() time.Duration { return p.v.NameLease(dir, e.Name, e.Ino) }
		from := kernelcache.Request{Since: k.Generation(), Thread: 1}
		if k.NameTimeout(kernelcache.Name{Dir: dir, Name: e.Name}, e.Ino, from, lease) == 0 {
			p.t.Fatalf("%s gets no timeout", e.Name)
		}
		return true
	}))
	return k
}

// do carries out an action as a mount does. Notifications take no time.
func (k *cachedNames) do(a kernelcache.Action) error {
	v, ctx := k.p.v, k.p.ctx
	switch a.Op {
	case kernelcache.Start:
		k.p.closing.Go(func() {
			time.Sleep(a.Time)
			_ = a.Plan(k.do)
		})
	case kernelcache.Wait:
		select {
		case <-a.Done:
		case <-time.After(a.Time):
			return kernelcache.ErrLate
		}
	case kernelcache.ListNames:
		d, err := v.OpenDir(ctx, a.Ino)
		k.p.check(err)
		defer d.Close()
		return d.Read(ctx, 0, false, func(e meta.DirEntry) bool { return a.Emit(e.Name, e.Ino, e.Cookie) })
	case kernelcache.CheckName, kernelcache.CheckLease:
		if a.Op == kernelcache.CheckName && v.NameLease(a.Ino, a.Name, a.Child) == 0 {
			_, err := v.Lookup(ctx, a.Ino, a.Name)
			k.p.check(err)
		}
		if v.NameLease(a.Ino, a.Name, a.Child) == 0 {
			return kernelcache.ErrUnleased
		}
	case kernelcache.ExpireName:
		k.p.t.Errorf("%s is expired, but has not changed", a.Name)
	}
	return nil
}
