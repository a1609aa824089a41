package roundtrips

import (
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/clustertest"
	"github.com/honeyant/honeyant/volume"
)

// Bulk work stays bulk work while another machine looks at it.
func TestBesideAReader(t *testing.T) {
	t.Run("rm", func(t *testing.T) { check(t, limits, removeListed) })
	t.Run("log", func(t *testing.T) { check(t, limits, followedLog) })
	t.Run("ls", func(t *testing.T) { check(t, limits, listedLogs) })
}

func removeListed(c *colony) {
	names := sources(400)
	c.store.in("listed").unpack(names)
	c.spread(trip)
	c.b.listLong("listed")
	clustertest.Sleep(2 * time.Second)
	before := c.a.v.Stats().Journal.Flushes
	c.once("rm -r that B has just listed, per file", len(names), func() { c.a.walk("listed", c.a.remove) })
	c.record("that rm -r, in flushes of the journal", float64(c.a.v.Stats().Journal.Flushes-before))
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
	log, err := c.a.v.Open(c.a.ctx, tail.Ino(), volume.OpenFlags{Write: true, Append: true})
	c.a.check(err)
	c.spread(trip)
	first := c.b.getAttr(tail.Ino())
	last := first
	var following sync.WaitGroup
	following.Go(func() {
		for last.Size < first.Size+lines*length && !c.TB.Failed() {
			last = c.b.getAttr(tail.Ino())
			clustertest.Sleep(time.Millisecond)
		}
	})
	var waited time.Duration
	for range lines {
		began := time.Now()
		_, err := log.WriteAt(c.a.ctx, noise()[:length], 0, volume.WriteFlags{})
		c.a.check(err)
		waited += time.Since(began)
		clustertest.Sleep(pause)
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
		log, err := c.a.v.Open(c.a.ctx, c.a.stat(name).Ino, volume.OpenFlags{Write: true, Append: true})
		c.a.check(err)
		writing.Go(func() {
			for !done.Load() {
				_, err := log.WriteAt(c.a.ctx, noise()[:100], 0, volume.WriteFlags{})
				c.a.check(err)
				clustertest.Sleep(pause)
			}
			c.a.check(log.Release(c.a.ctx, 0))
		})
	}
	c.spread(trip)
	c.measure("ls -l of logs that A writes, per file", 3, 3*logs, time.Second, nil, func(int) { c.b.listLong("logs") })
	c.each("a second stat of such a log", 1, 3*trip, func(int) { c.b.stat("logs/0") }, func(int) { c.b.stat("logs/0") })
	done.Store(true)
	writing.Wait()
}
