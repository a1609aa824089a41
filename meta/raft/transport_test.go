package raft_test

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

// The followers' main loops wait for their disks for longer than the leader's lease lasts.
func TestHeartbeatsPassASlowDisk(t *testing.T) {
	inBubble(t, func(c *cluster) {
		delays := slowSyncs(c)
		c.found(3)
		c.propose("first")
		c.agree(1)
		leader := c.leader()
		term := leader.node.Stats().Term
		for id := range delays {
			delays[id].Store(int64(2500 * time.Millisecond))
		}
		c.proposeMany(0, 3)
		for id := range delays {
			delays[id].Store(0)
		}
		if c.leader() != leader || leader.node.Stats().Term != term {
			c.t.Errorf("%v leads in term %d, not %v in %d", c.leader().id, c.leader().node.Stats().Term, leader.id, term)
		}
	})
}
