package roundtrips

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/clustertest"
)

// Bulk work stays bulk work while another machine looks at it.
func TestBesideAReader(t *testing.T) {
	t.Run("rm", func(t *testing.T) { check(t, limits, removeListed) })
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
