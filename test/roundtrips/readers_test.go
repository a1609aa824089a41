package roundtrips

import (
	"bytes"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/test/sim"
)

// What another machine uses is durable on return, unless the policy asks for less.
func TestBesideAReader(t *testing.T) {
	t.Run("rm", func(t *testing.T) { check(t, limits, removeListed) })
	t.Run("lazy", func(t *testing.T) { check(t, limits, lazyNames) })
	t.Run("log", func(t *testing.T) { check(t, limits, followedLog) })
	t.Run("ls", func(t *testing.T) { check(t, limits, listedLogs) })
	t.Run("cat", func(t *testing.T) { check(t, limits, copiedLog) })
}

func removeListed(c *colony) { c.removeListed("") }

func lazyNames(c *colony) {
	c.store.check(c.store.v.Sync(c.store.ctx))
	err := c.Leader().Node().SetPolicy(c.store.ctx, handlers.PolicyRequest{Path: "/work", Set: []string{"names=lazy"}})
	c.store.check(err)
	c.removeListed(" with names=lazy")
}

func (c *colony) removeListed(policy string) {
	names := sources(400)
	c.store.in("listed").unpack(names)
	c.spread(trip)
	c.b.listLong("listed")
	sim.Sleep(2 * time.Second)
	before := c.a.v.Stats().Journal.Flushes
	c.once("rm -r that B has just listed"+policy+", per file", len(names), func() { c.a.walk("listed", c.a.remove) })
	c.record("that rm -r"+policy+", in flushes of the journal", float64(c.a.v.Stats().Journal.Flushes-before))
	if c.b.stat("listed").Ino != 0 {
		c.TB.Error("the other machine still sees the tree")
	}
}

// followedLog writes a line every 10 ms, while the other machine looks again as soon as it can.
func followedLog(c *colony) {
	const lines, length, pause = 300, 100, 10 * time.Millisecond
	c.a.createSynced("log", 5000)
	tail := c.b.open("log", syscall.O_RDONLY)
	defer tail.close()
	log, err := c.a.v.Open(c.a.ctx, tail.Ino(), vfs.OpenFlags{Write: true, Append: true})
	c.a.check(err)
	c.spread(trip)
	first := c.b.getAttr(tail.Ino())
	last := first
	var following sync.WaitGroup
	following.Go(func() {
		for last.Size < first.Size+lines*length && !c.TB.Failed() {
			last = c.b.getAttr(tail.Ino())
			sim.Sleep(time.Millisecond)
		}
	})
	var waited time.Duration
	for range lines {
		began := time.Now()
		_, err := log.WriteAt(c.a.ctx, noise()[:length], 0, vfs.WriteFlags{})
		c.a.check(err)
		waited += time.Since(began)
		sim.Sleep(pause)
	}
	following.Wait()
	c.a.check(log.Release(c.a.ctx, 0))
	c.record("a log line while B follows the log", float64(waited)/float64(trip)/lines)
	c.record("300 such lines, in commits", float64(last.Version-first.Version))
}

// listedLogs counts a reader that does not follow the logs, though it has looked before.
func listedLogs(c *colony) {
	const logs, pause = 10, 20 * time.Millisecond
	c.a.mkdirAll("logs")
	var writing sync.WaitGroup
	var done atomic.Bool
	for n := range logs {
		name := fmt.Sprint("logs/", n)
		c.a.create(name, 5000)
		log, err := c.a.v.Open(c.a.ctx, c.a.stat(name).Ino, vfs.OpenFlags{Write: true, Append: true})
		c.a.check(err)
		writing.Go(func() {
			for !done.Load() {
				_, err := log.WriteAt(c.a.ctx, noise()[:100], 0, vfs.WriteFlags{})
				c.a.check(err)
				sim.Sleep(pause)
			}
			c.a.check(log.Release(c.a.ctx, 0))
		})
	}
	c.spread(trip)
	c.measure("ls -l of logs that A writes, per file", 3, 3*logs, time.Second, nil, func(int) { c.b.listLong("logs") })
	// One stat depends on the writer's next step. So count a mean.
	stat := func(n int) { c.b.stat(fmt.Sprint("logs/", n)) }
	first := func(n int) {
		sim.Sleep(1100 * time.Millisecond) // or B would prefetch all the logs
		stat(n)
	}
	c.each("a second stat of such a log", 3, 3*trip, first, stat)
	done.Store(true)
	writing.Wait()
}

// copiedLog reads logs from their start while A adds lines. A third machine follows the last log.
func copiedLog(c *colony) {
	const busy, synced, followed = "a busy log", "a log with O_SYNC", "a followed log"
	for _, name := range []string{busy, synced, followed} {
		c.a.createSynced(name, copiedSize)
	}
	c.spread(trip)
	c.copyLog(busy, vfs.OpenFlags{Write: true, Append: true})
	c.copyLog(synced, vfs.OpenFlags{Write: true, Append: true, Sync: true})
	var following sync.WaitGroup
	var done atomic.Bool
	following.Go(func() {
		for !done.Load() {
			c.store.stat(followed)
			sim.Sleep(trip / 4)
		}
	})
	c.copyLog(followed, vfs.OpenFlags{Write: true, Append: true})
	done.Store(true)
	following.Wait()
}

const copiedSize = 2 << 20

// copyLog lets the writer work for 10 ms after each line, and the reader after each read.
func (c *colony) copyLog(name string, flags vfs.OpenFlags) {
	const piece, length, pause = 8 << 10, 100, 10 * time.Millisecond
	cat := c.b.open(name, syscall.O_RDONLY)
	defer cat.close()
	log, err := c.a.v.Open(c.a.ctx, cat.Ino(), flags)
	c.a.check(err)
	var writing sync.WaitGroup
	var done atomic.Bool
	var lines atomic.Uint64
	var waited, longest time.Duration
	writing.Go(func() {
		for !done.Load() {
			began := time.Now()
			_, err := log.WriteAt(c.a.ctx, noise()[:length], 0, vfs.WriteFlags{})
			c.a.check(err)
			lines.Add(1)
			waited += time.Since(began)
			longest = max(longest, time.Since(began))
			sim.Sleep(pause)
		}
		c.a.check(log.Release(c.a.ctx, 0))
	})
	sim.Sleep(time.Second)
	c.once("cat of "+name+", per read", copiedSize/piece, func() {
		got := make([]byte, piece)
		for off := int64(0); off < copiedSize; off += piece {
			written := copiedSize + lines.Load()*length
			size := c.b.getAttr(cat.Ino()).Size // as Linux does before each read
			_, err := cat.ReadAt(c.b.ctx, got, off)
			c.b.check(err)
			if size < written || !bytes.Equal(got, noise()[off:][:piece]) {
				c.TB.Errorf("the read at %d has wrong bytes, or the size %d is below %d", off, size, written)
			}
			sim.Sleep(pause)
		}
	})
	done.Store(true)
	writing.Wait()
	c.record("a line of "+name+" meanwhile", float64(waited)/float64(trip)/float64(lines.Load()))
	c.record("the slowest line of "+name, float64(longest)/float64(trip))
}
