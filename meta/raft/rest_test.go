package raft_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/meta/raft"
)

// foundResting makes a cluster and waits until raft sends nothing.
func (c *cluster) foundResting(n int) {
	c.tune = func(o *raft.Options) { o.MayRest = func() bool { return true } }
	c.found(n)
	c.propose("first")
	c.expectRest()
}

func (c *cluster) expectRest() {
	c.t.Helper()
	time.Sleep(15 * time.Second)
	lead := c.leader()
	term := lead.node.Term()
	var sent atomic.Int32
	for id := range c.nodes {
		c.world.Tap(lead.id, id, func(p rpc.Proto, b []byte) []byte {
			if p == rpc.ProtoRaft {
				sent.Add(1)
			}
			return b
		})
	}
	time.Sleep(10 * time.Second)
	if s := lead.node.Stats(); sent.Load() != 0 || s.Term != term || s.MayLose != len(c.nodes)/2 {
		c.t.Fatalf("%d raft messages at rest in term %d; %+v", sent.Load(), term, s)
	}
}

func TestFailOverFromRest(t *testing.T) {
	for i := range 8 {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			inBubble(t, func(c *cluster) {
				c.foundResting(3 + i%2*2)
				old := c.leader()
				time.Sleep(time.Duration(i) * 100 * time.Millisecond)
				c.world.Isolate(old.id)
				ctx, cancel := context.WithTimeout(c.ctx(), 100*time.Millisecond)
				defer cancel()
				if old.node.Verify(ctx) == nil {
					c.t.Error("a leader without a quorum was confirmed")
				}
				time.Sleep(1700 * time.Millisecond)
				if next, ok := c.nodes[old.id%3+1].node.Leader(); !ok || next == old.id || old.node.IsLeader() {
					c.t.Errorf("after 1.8 s the leader is %v; the old one leads: %t", next, old.node.IsLeader())
				}
				c.propose("second")
				c.world.HealAll()
				c.same([]string{"first", "second"})
				c.expectRest()
			})
		})
	}
}

func TestRestEndsWithoutAnElection(t *testing.T) {
	for name, disturb := range map[string]func(c *cluster, lead, other honeyant.NodeID){
		"write":   func(c *cluster, _, _ honeyant.NodeID) { c.propose("second"); c.agree(2) },
		"restart": func(c *cluster, _, other honeyant.NodeID) { c.stop(other); c.start(other) },
		"reset":   func(c *cluster, lead, other honeyant.NodeID) { c.world.Reset(lead, other); c.world.HealAll() },
		"cut": func(c *cluster, _, other honeyant.NodeID) {
			c.world.Isolate(other)
			time.Sleep(10 * time.Second)
			c.world.HealAll()
		},
		"slow links": func(c *cluster, lead, _ honeyant.NodeID) {
			for id := range c.nodes {
				c.world.Delay(lead, id, 300*time.Millisecond)
			}
			time.Sleep(10 * time.Second)
			for id := range c.nodes {
				c.world.Delay(lead, id, 0)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(c *cluster) {
				c.foundResting(3)
				lead := c.leader()
				term := lead.node.Term()
				disturb(c, lead.id, lead.id%3+1)
				c.expectRest()
				if now := c.leader().node.Term(); now != term {
					c.t.Errorf("the term went from %d to %d", term, now)
				}
			})
		})
	}
}

func TestTransferFromRest(t *testing.T) {
	inBubble(t, func(c *cluster) {
		c.foundResting(3)
		old := c.leader()
		if err := old.node.TransferLeadership(c.ctx()); err != nil {
			c.t.Fatal(err)
		}
		if c.expectRest(); c.leader() == old {
			c.t.Error("the leader stayed")
		}
	})
}

// A transfer whose successor dies before it asks for votes ends, also if it began at rest.
// Until then raft refuses all changes.
func TestFailedTransferFromRestEnds(t *testing.T) {
	inBubble(t, func(c *cluster) {
		delays := slowSyncs(c)
		slow := c.tune
		c.tune = func(o *raft.Options) {
			slow(o)
			o.MayRest = func() bool { return true }
		}
		c.found(3)
		c.propose("first")
		c.expectRest()
		lead := c.leader()
		for id := range c.nodes {
			delays[id].Store(int64(200 * time.Millisecond))
			defer delays[id].Store(0) // Pebble's Close syncs under a lock, which may stop fake time
		}
		ended := make(chan error, 1)
		go func() { ended <- lead.node.TransferLeadership(c.t.Context()) }()
		time.Sleep(100 * time.Millisecond)
		for id, m := range c.nodes {
			if _, follows := m.node.Leader(); !follows {
				c.world.Isolate(id)
			}
		}
		select {
		case err := <-ended:
			if err == nil {
				c.t.Error("the transfer to a dead successor succeeded")
			}
		case <-time.After(10 * time.Second):
			c.t.Fatal("the transfer does not end")
		}
		c.propose("second")
	})
}
