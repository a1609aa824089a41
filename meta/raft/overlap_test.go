package raft_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/raft"
)

// slowSyncs makes each sync of a node's log take as many nanoseconds as its number says.
func slowSyncs(c *cluster) *[4]atomic.Int64 {
	var delays [4]atomic.Int64
	c.tune = func(o *raft.Options) {
		delay := &delays[o.Self]
		o.FS = errorfs.Wrap(o.FS, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if strings.HasSuffix(op.Path, ".log") && op.Kind == errorfs.OpFileSyncData {
				time.Sleep(time.Duration(delay.Load()))
			}
			return nil
		}))
	}
	return &delays
}

// A commit takes the longer of the leader's and the followers' syncs, and not their sum.
func TestSyncsOverlap(t *testing.T) {
	for voters := 2; voters <= 3; voters++ {
		inBubble(t, func(c *cluster) {
			delays := slowSyncs(c)
			c.found(voters)
			c.propose("first")
			time.Sleep(time.Second)
			const others = 100 * time.Millisecond
			for _, own := range []time.Duration{others / 2, 2 * others} {
				for id := range delays {
					delays[id].Store(int64(others))
				}
				delays[c.leader().id].Store(int64(own))
				began := time.Now()
				c.propose(fmt.Sprint(own))
				if took := time.Since(began); took < max(own, others) || took >= own+others {
					c.t.Errorf("%d voters: a commit took %v with syncs of %v and %v", voters, took, own, others)
				}
			}
			for id := range delays {
				delays[id].Store(0)
			}
		})
	}
}

// C12: nobody applies an entry that the leader has not synced, and a power cut then does no harm.
func TestPowerCutDuringTheLeadersSync(t *testing.T) {
	for voters := 1; voters <= 3; voters++ {
		inBubble(t, func(c *cluster) {
			delays := slowSyncs(c)
			c.found(voters)
			c.propose("before")
			c.agree(1)
			lead := c.leader()
			delays[lead.id].Store(int64(3 * time.Second))
			lead.node.Propose([]byte("during"))
			time.Sleep(2 * time.Second)
			for id := range honeyant.NodeID(voters) {
				if got := c.nodes[id+1].machine.commands(c.t); len(got) != 1 {
					c.t.Errorf("node %d of %d has applied %q", id+1, voters, got)
				}
			}
			delays[lead.id].Store(0)
			c.crash(lead.id, vfs.CrashCloneCfg{})
			c.start(lead.id)
			c.propose("after")
			want := []string{"before", "during", "after"} // a follower has it, and wins the election
			if voters == 1 {
				want = []string{"before", "after"}
			}
			c.agree(len(want))
			c.same(want)
		})
	}
}
