package raft_test

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/meta/raft"
)

// A leader whose disk hangs steps aside. The others go on, and it follows them when its disk is
// back.
func TestStepAsideWhileTheDiskHangs(t *testing.T) {
	inBubble(t, func(c *cluster) {
		const hang = time.Minute
		delays := slowSyncs(c)
		c.found(3)
		c.propose("before")
		c.agree(1)
		old := c.leader()
		delays[old.id].Store(int64(hang))
		old.node.Propose([]byte("during"))
		time.Sleep(time.Second)
		old.node.Propose([]byte("blocks the main loop"))
		time.Sleep(5 * time.Second)
		delays[old.id].Store(0)

		began := time.Now()
		old.node.StepAside(old.node.Term())
		if id, known := old.node.Leader(); old.node.IsLeader() || known {
			c.t.Errorf("it still names %v as the leader", id)
		}
		c.propose("after")
		if took := time.Since(began); took > 5*time.Second {
			c.t.Errorf("the others went on after %v", took)
		}
		time.Sleep(hang)
		c.agree(3)
		c.same([]string{"before", "during", "after"})

		if err := c.leader().node.HandOver(c.ctx(), old.id); err != nil {
			c.t.Fatal(err)
		}
		c.propose("again")
		if c.leader() != old {
			c.t.Errorf("%v leads, not %v", c.leader().id, old.id)
		}
	})
}

// A node that still waits for the jobs of its last term cannot serve in a new one.
func TestALeaderThatCannotBeginHandsOver(t *testing.T) {
	inBubble(t, func(c *cluster) {
		jobsEnd := make(chan struct{})
		defer close(jobsEnd)
		c.tune = func(o *raft.Options) {
			if o.Self != 1 {
				return
			}
			o.Events.OnLeader = func(is bool, _ uint64) {
				if !is {
					<-jobsEnd
				}
			}
		}
		c.found(3)
		stuck, other := c.nodes[1], c.nodes[2]
		for _, to := range []*member{other, stuck} {
			err := c.leader().node.HandOver(c.ctx(), to.id)
			if err != nil {
				c.t.Fatal(err)
			}
			c.eventually("the handover", to.node.IsLeader)
		}
		time.Sleep(10 * time.Second)
		next := c.leader()
		if next == stuck {
			c.t.Fatal("it keeps the leadership")
		}
		term := next.node.Term()
		time.Sleep(time.Minute)
		if next.node.Term() != term {
			c.t.Error("a leader that has begun hands over too")
		}
	})
}
