package consensus_test

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant"
)

// A former leader keeps idle connections to members that have restarted since. They do not cost it
// an election.
func TestVotesPassStaleConnections(t *testing.T) {
	inBubble(t, func(c *cluster) {
		c.found(3)
		handOver := func(to honeyant.NodeID) time.Duration {
			began := time.Now()
			if err := c.leader().node.HandOver(c.ctx(), to); err != nil {
				c.t.Fatal(err)
			}
			if c.leader().id != to {
				c.t.Fatalf("%v leads, not %v", c.leader().id, to)
			}
			return time.Since(began)
		}
		successor := c.leader().id
		next, third := successor%3+1, (successor+1)%3+1
		c.propose("first")
		handOver(next)
		c.propose("second")
		c.world.Break(successor, next)
		c.world.Break(successor, third)
		time.Sleep(10 * time.Second)
		c.propose("third")
		term := c.leader().node.Stats().Term
		took := handOver(successor)
		if now := c.leader().node.Stats().Term; now != term+1 || took > 300*time.Millisecond {
			c.t.Errorf("it took %d elections and %v", now-term, took)
		}
	})
}
