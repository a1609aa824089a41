package raft_test

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/raft"
)

// withBacklog founds three voters, of which one follower needs half a minute to catch up.
func withBacklog(c *cluster) (leader, slow *member, delay *atomic.Int64) {
	delays := slowSyncs(c)
	c.found(3)
	c.propose("before")
	c.agree(1)
	leader = c.leader()
	slow = c.nodes[leader.id%3+1]
	delay = &delays[slow.id]
	delay.Store(int64(2500 * time.Millisecond))
	c.proposeMany(0, 300)
	time.Sleep(10 * time.Second) // the pipeline has given way to single calls
	return leader, slow, delay
}

func (c *cluster) noneHalted() {
	c.t.Helper()
	for _, m := range c.nodes {
		if m.node != nil && m.node.Err() != nil {
			c.t.Errorf("%v has halted: %v", m.id, m.node.Err())
		}
	}
}

// An unfit leader tries a handover in each round. It then loses its place, and later leads again.
func TestRepeatedHandoversToASlowFollowerBlockNothing(t *testing.T) {
	inBubble(t, func(c *cluster) {
		old, slow, delay := withBacklog(c)
		for range 10 {
			if old.node.HandOver(c.ctx(), slow.id) == nil {
				c.t.Fatal("a follower that lacks entries leads")
			}
			time.Sleep(time.Second)
			c.propose("between")
		}
		old.node.StepAside(old.node.Term())
		delay.Store(0)
		time.Sleep(30 * time.Second)
		if c.leader() != old {
			err := c.leader().node.HandOver(c.ctx(), old.id)
			if err != nil {
				c.t.Fatal(err)
			}
		}
		c.eventually("the handover", old.node.IsLeader)
		c.propose("again")
		time.Sleep(time.Minute)
		c.noneHalted()
	})
}

func TestAHandoverIsRepeatedOnceTheFollowerHasCaughtUp(t *testing.T) {
	inBubble(t, func(c *cluster) {
		old, slow, delay := withBacklog(c)
		if old.node.HandOver(c.ctx(), slow.id) == nil {
			c.t.Fatal("a follower that lacks entries leads")
		}
		delay.Store(0)
		time.Sleep(10 * time.Second)
		err := old.node.HandOver(c.ctx(), slow.id)
		if err != nil || c.leader() != slow {
			c.t.Errorf("%v; %v leads", err, c.leader().id)
		}
	})
}

// C18
func TestALeaderWhoseTransferHangsHalts(t *testing.T) {
	raft.InLeakyBubble(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.stopAll()
		old, slow, delay := withBacklog(c)
		for range 3 { // the sender may still take the first one's request
			if raft.TransferUnchecked(old.node, slow.id) == nil {
				t.Fatal("a follower that lacks entries leads")
			}
			time.Sleep(time.Millisecond)
		}
		_, err := old.node.Propose([]byte("refused"))()
		if !errors.Is(err, honeyant.NotLeader) {
			t.Fatalf("no transfer hangs: %v", err)
		}
		time.Sleep(9 * time.Second)
		c.noneHalted()
		time.Sleep(2 * time.Second)
		delay.Store(0)
		if err := old.node.Err(); err == nil || !strings.Contains(err.Error(), "handover") {
			t.Fatalf("the leader's state: %v", err)
		}
		c.propose("after")
		c.stop(old.id)
		c.start(old.id)
		c.agree(302)
	})
}

// Each of these transfers ends in time, although together they block nearly every proposal.
func TestTransfersInARowHaltNobody(t *testing.T) {
	inBubble(t, func(c *cluster) {
		delays := slowSyncs(c)
		c.found(3)
		c.propose("before")
		c.agree(1)
		leader := c.leader()
		slow := leader.id%3 + 1
		delays[slow].Store(int64(time.Minute)) // it cannot store the term of its election
		time.AfterFunc(time.Millisecond, func() { _, _ = leader.node.Propose(nil)() })
		for end := time.Now().Add(15 * time.Second); time.Now().Before(end); time.Sleep(13 * time.Millisecond) {
			_ = leader.node.HandOver(c.ctx(), slow)
		}
		delays[slow].Store(0)
		time.Sleep(2 * time.Minute)
		c.noneHalted()
	})
}

func TestSlowDisksAndALostQuorumHaltNobody(t *testing.T) {
	inBubble(t, func(c *cluster) {
		delays := slowSyncs(c)
		c.found(3)
		leader := c.leader()
		keepTrying := func() {
			for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); time.Sleep(time.Second) {
				_ = leader.node.TransferLeadership(c.ctx())
				_, _ = leader.node.Propose(nil)()
			}
			c.noneHalted()
		}
		for id := range delays {
			delays[id].Store(int64(20 * time.Second))
		}
		leader.node.Propose(nil)
		keepTrying()
		for id := range delays {
			delays[id].Store(0)
		}
		leader = c.leader()
		c.world.Isolate(leader.id)
		keepTrying()
	})
}
