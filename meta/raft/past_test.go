package raft_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv/kvtest"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/meta/raft"
)

// image is a snapshot of a node's disk.
func (c *cluster) image(id honeyant.NodeID) *vfs.MemFS {
	return c.nodes[id].fs.(*vfs.MemFS).CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(1, 1))})
}

// putBack stops a node and replaces its disk.
func (c *cluster) putBack(id honeyant.NodeID, disk *vfs.MemFS) {
	c.stop(id)
	c.nodes[id].fs = disk
}

// pair founds a voter and its mirror, and stops the voter with a disk that lacks the last ten
// commands. In between it restarts, so that its next term is one that the mirror knows.
func (c *cluster) pair() (want []string) {
	c.found(1)
	c.start(2)
	c.addLearner(2)
	want = c.proposeMany(0, 5)
	old := c.image(1)
	c.stop(1)
	c.start(1)
	want = append(want, c.proposeMany(5, 15)...)
	c.agree(15)
	c.putBack(1, old)
	return want
}

func (c *cluster) haltOf(m *member) error {
	c.t.Helper()
	select {
	case err := <-m.halted:
		return err
	case <-time.After(30 * time.Second):
		c.t.Fatalf("%v goes on", m.id)
		return nil
	}
}

// noLeader checks that nobody leads for longer than any doubt or wait for a mirror lasts.
func (c *cluster) noLeader() {
	c.t.Helper()
	for range 300 {
		for _, m := range c.nodes {
			if m.node != nil && m.node.IsLeader() {
				c.t.Fatalf("%v leads", m.id)
			}
		}
		<-time.After(50 * time.Millisecond)
	}
}

// C13: the restored voter never leads, also while the mirror is stopped for its promotion.
func TestRestoredVoterYieldsToItsMirror(t *testing.T) {
	inBubble(t, func(c *cluster) {
		want := c.pair()
		one := c.start(1)
		c.noLeader()
		if p := one.node.Past(); p.Ahead != 2 || p.Forked {
			c.t.Errorf("%+v", p)
		}
		c.stop(2)
		c.stop(1)
		c.start(1)
		c.noLeader()
		c.force(2, 2)
		c.start(2)
		if err := c.haltOf(one); !errors.Is(err, honeyant.Stale) {
			c.t.Errorf("after the promotion: %v", err)
		}
		c.stop(1)
		c.same(append(want, c.proposeMany(20, 22)...))
	})
}

// C13: without its mirror the restored voter cannot know. It writes past the mirror's end in a term
// that the mirror has too, restarts, and still stops when they meet. The operator may choose it.
func TestRestoredVoterMeetsItsMirrorLate(t *testing.T) {
	inBubble(t, func(c *cluster) {
		want := c.pair()
		c.stop(2)
		one := c.start(1)
		fork := append(slices.Clone(want[:5]), c.proposeMany(100, 130)...)
		c.stop(1)
		c.start(1)
		c.leader()
		if p := one.node.Past(); !slices.Equal(p.Unseen, []honeyant.NodeID{2}) {
			c.t.Errorf("%+v", p)
		}
		c.start(2)
		if err := c.haltOf(one); !errors.Is(err, raft.ErrWentBack) {
			c.t.Errorf("it halts with %v", err)
		}
		if p := one.node.Past(); p.Ahead != 2 || !p.Forked {
			c.t.Errorf("%+v", p)
		}
		c.stop(1)
		c.same(want)
		c.stop(2)
		c.force(1, 2)
		c.start(1)
		c.same(append(fork, c.proposeMany(200, 202)...))
	})
}

// A mirror that merely lags, or went back itself, is no cause for alarm.
func TestRestoredMirrorCatchesUp(t *testing.T) {
	inBubble(t, func(c *cluster) {
		c.found(1)
		c.start(2)
		c.addLearner(2)
		want := c.proposeMany(0, 5)
		old := c.image(2)
		want = append(want, c.proposeMany(5, 10)...)
		c.putBack(2, old)
		for i := range 2 {
			c.stop(1)
			c.start(1)
			want = append(want, c.proposeMany(10+i, 11+i)...)
		}
		c.start(2)
		c.same(want)
		c.stop(1)
		one := c.start(1)
		c.same(append(want, c.proposeMany(20, 22)...))
		if p := one.node.Past(); p.Ahead != 0 || len(p.Unseen) > 0 {
			c.t.Errorf("%+v", p)
		}
	})
}

// behind founds three voters and commits commands on the leader and x only. It stops all of them,
// and returns x's disk from before.
func (c *cluster) behind() (lead, x, y honeyant.NodeID, old *vfs.MemFS, want []string) {
	c.found(3)
	want = c.proposeMany(0, 5)
	c.agree(5)
	lead = c.leader().id
	x, y = lead%3+1, (lead+1)%3+1
	c.stop(y)
	old = c.image(x)
	want = append(want, c.proposeMany(5, 10)...)
	c.stop(x)
	c.stop(lead)
	c.tune = func(o *raft.Options) { o.Member = true }
	return lead, x, y, old, want
}

// C14: a voter without its log elects nobody, also after another start. Refilled, it votes again.
func TestEmptiedVoterDoesNotVote(t *testing.T) {
	inBubble(t, func(c *cluster) {
		lead, x, y, _, want := c.behind()
		c.putBack(x, vfs.NewCrashableMem())
		c.start(x)
		c.start(y)
		c.noLeader()
		c.stop(x)
		c.tune = nil
		c.start(x)
		c.noLeader()
		c.start(lead)
		c.same(want)
		c.eventually("refilled", func() bool { return !c.nodes[x].node.Past().Refilling })
		c.stop(lead)
		c.same(append(want, c.proposeMany(10, 12)...))
	})
}

// C14: two voters that lack an acknowledged entry do not outvote the third, which is slower to
// stand than they are.
func TestRestoredVoterVotesForWhoHoldsMost(t *testing.T) {
	inBubble(t, func(c *cluster) {
		lead, x, y, old, want := c.behind()
		c.putBack(x, old)
		c.start(x)
		c.start(y)
		c.tune = func(o *raft.Options) { o.Timings.Heartbeat = 2500 * time.Millisecond }
		c.start(lead)
		c.same(append(want, c.proposeMany(10, 12)...))
	})
}

// C15: if they did, because the third was down, that one halts and keeps what it has applied.
func TestAppliedEntriesAreNeverReplaced(t *testing.T) {
	inBubble(t, func(c *cluster) {
		lead, x, y, old, want := c.behind()
		c.putBack(x, old)
		c.start(x)
		c.start(y)
		c.proposeMany(100, 110)
		m := c.start(lead)
		if err := c.haltOf(m); !errors.Is(err, raft.ErrDiverged) {
			c.t.Errorf("it halts with %v", err)
		}
		if got := m.machine.commands(c.t); !slices.Equal(got, want) {
			c.t.Errorf("it has %v", got)
		}
	})
}

// C15: a log that lacks applied entries is refused. A promotion goes on from what is left.
func TestLogThatLostEntriesIsRefused(t *testing.T) {
	for name, damage := range map[string]func(c *cluster, m *member, old *vfs.MemFS){
		"gone": func(c *cluster, m *member, _ *vfs.MemFS) {
			c.stop(1)
			if err := m.fs.RemoveAll("raft"); err != nil {
				c.t.Fatal(err)
			}
		},
		"older": func(c *cluster, m *member, old *vfs.MemFS) {
			c.stop(1)
			if err := m.fs.RemoveAll("raft"); err != nil {
				c.t.Fatal(err)
			}
			if _, err := vfs.Clone(old, m.fs, "raft", "raft"); err != nil {
				c.t.Fatal(err)
			}
		},
		"a flipped bit": func(c *cluster, m *member, _ *vfs.MemFS) {
			if err := m.machine.Flush(); err != nil {
				c.t.Fatal(err)
			}
			c.proposeMany(10, 12)
			c.putBack(1, c.image(1))
			kvtest.FlipBit(c.t, m.fs, "raft/log", "*.log")
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(c *cluster) {
				c.found(1)
				want := c.proposeMany(0, 5)
				m, old := c.nodes[1], c.image(1)
				want = append(want, c.proposeMany(5, 10)...)
				damage(c, m, old)
				var err error
				if m.machine, err = openMachine(m.fs, "fsm"); err != nil {
					c.t.Fatal(err)
				}
				o := c.options(m)
				o.Network = c.world.Node(1, addr(1))
				if _, err := raft.Open(o); !errors.Is(err, honeyant.Corrupt) {
					c.t.Fatalf("opened: %v", err)
				}
				c.world.Kill(1)
				if err := m.machine.db.Close(); err != nil {
					c.t.Fatal(err)
				}
				c.force(1, 2)
				c.start(1)
				c.same(append(want, c.proposeMany(20, 22)...))
			})
		})
	}
}

// A damaged snapshot is not sent, and the leader replaces it.
func TestDamagedSnapshotIsReplaced(t *testing.T) {
	inBubble(t, func(c *cluster) {
		told := make(chan struct{}, 64)
		c.tune = func(o *raft.Options) {
			o.Limits.LogTrailing = 1
			o.Events.OnDamage = func() { told <- struct{}{} }
		}
		c.found(1)
		want, one := c.proposeMany(0, 20), c.nodes[1]
		if err := one.node.Snapshot(); err != nil {
			c.t.Fatal(err)
		}
		names, _ := one.fs.List("raft/snapshots")
		kvtest.FlipBit(c.t, one.fs, fmt.Sprintf("raft/snapshots/%s/state", names[0]), "MANIFEST-*")
		c.start(2)
		if err := one.node.AddLearner(c.ctx(), 2); err != nil {
			c.t.Fatal(err)
		}
		c.eventually("damage is told", func() bool { return len(told) > 0 })
		if err := one.node.VerifyFiles(func(int64) error { return nil }); err != nil {
			c.t.Error(err)
		}
		c.same(want)
	})
}

// A leader whose memory was put back with its disk has no start at which to ask. Its mirror's first
// report tells it.
func TestLeaderHaltsAtAReportFromItsFuture(t *testing.T) {
	inBubble(t, func(c *cluster) {
		c.found(1)
		one := c.nodes[1]
		mirror := c.world.Node(2, addr(2))
		defer c.world.Kill(2)
		port := mirror.Listen(rpc.ProtoMirror)
		if err := one.node.AddLearner(c.ctx(), 2); err != nil {
			c.t.Fatal(err)
		}
		conn, err := port.Accept()
		if err != nil {
			c.t.Fatal(err)
		}
		said := []byte("HYI\x01")
		for _, v := range []uint64{1, one.node.Term(), 0, one.node.Term(), 1000, 1000} { // hello, report
			said = binary.BigEndian.AppendUint64(said, v)
		}
		if _, err := conn.Write(said); err != nil {
			c.t.Fatal(err)
		}
		if err := c.haltOf(one); !errors.Is(err, raft.ErrWentBack) || one.node.Past().Ahead != 2 {
			c.t.Errorf("it halts with %v", err)
		}
	})
}
