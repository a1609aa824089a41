package sim_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/test/sim"
)

func askPatience(c *sim.Cluster, wait time.Duration) error {
	return c.Leader().Command("patience.set", api.PatienceRequest{Wait: wait}, nil)
}

// cutOffFor isolates a machine, and gives it time to return.
func cutOffFor(c *sim.Cluster, id honeyant.NodeID, d time.Duration) {
	c.World.Isolate(id)
	sim.Sleep(d)
	c.Heal()
	sim.Sleep(15 * time.Second)
}

func TestPatienceKeepsLeasesLocksDirectoriesAndServices(t *testing.T) {
	for _, leads := range []bool{false, true} {
		withService(t, leads, func(s *oneService, first *fakeCommand) {
			c, ctx := s.c, s.c.TB.Context()
			holder, other := claimantOn(c, first.node), claimantOn(c, first.node%3+1)
			lock := lockable(c)
			mustAll(c, askPatience(c, 15*time.Second), lock(first.node), holder.Mkdir(ctx, "db"), holder.Mkdir(ctx, "bulk"))
			holder.take()
			sim.Sleep(time.Second)
			for i := range 50 {
				mustAll(c, holder.create("bulk", fmt.Sprint(i)))
			}
			c.World.Isolate(first.node)
			time.AfterFunc(12*time.Second, c.Heal)
			sim.Sleep(9 * time.Second)
			_, err := other.ask("owner.take", api.OwnerRequest{})
			wantKind(c, "the directory", err, honeyant.Conflict)
			wantKind(c, "the lock", lock(other.Host.ID), honeyant.Conflict)
			if names, err := other.List(ctx, "bulk"); len(names) != 50 || err != nil {
				t.Errorf("leader %v: %d names, %v", leads, len(names), err)
			}
			sim.Sleep(20 * time.Second)
			s.stays(first)

			c.PowerOff(first.node)
			s.awaitOther(first, 21*time.Second)
			other.take()
			mustAll(c, lock(other.Host.ID))
		})
	}
}

// Promise 4. The dead machine has a lease, a sync log and a delegation that stands for no lock.
func TestPatienceBoundsTheWaitForADeadMachine(t *testing.T) {
	lock := filelock.Lock{Kind: filelock.Posix, Write: true, Owner: 1, End: 100}
	for _, leads := range []bool{false, true} {
		sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
			mustAll(c, askPatience(c, 15*time.Second))
			dead := c.Leader().ID
			if !leads {
				dead = another(c, dead)
			}
			ctx, d := c.TB.Context(), newDatabase(c, dead)
			other := c.Host(another(c, dead)).Volume()
			sim.Sleep(2 * time.Second)
			for range 5 {
				mustAll(c, d.h.Volume().SetLock(ctx, d.f.Ino(), lock, false), d.try(), d.h.Volume().Unlock(ctx, d.f.Ino(), lock))
			}
			c.PowerOff(dead)
			began := time.Now()
			mustAll(c, other.SetLock(ctx, d.f.Ino(), lock, false))
			if took := time.Since(began); took < 14*time.Second || took >= 20*time.Second {
				t.Errorf("leader %v: the lock took %v", leads, took)
			}
		})
	}
}

func TestPatienceForADeadLeaderCostsNoWrite(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		dead := c.Leader().ID
		mustAll(c, askPatience(c, 15*time.Second))
		lockable(c)
		sim.Sleep(2 * time.Second)
		c.PowerOff(dead)
		same(c, dead%3+1, writesWithin(c, c.Host((dead+1)%3+1), "b", 20*time.Second))
	})
}

func TestPatienceForADeadLeaderCostsNoOtherService(t *testing.T) {
	withService(t, false, func(s *oneService, first *fakeCommand) {
		mustAll(s.c, askPatience(s.c, 15*time.Second))
		s.c.Leader().Volume()
		sim.Sleep(2 * time.Second)
		s.c.PowerOff(s.c.Leader().ID)
		sim.Sleep(6 * time.Second)
		var st api.Status
		mustAll(s.c, s.c.Host(first.node).Command("status", nil, &st))
		if st.Leader == "" {
			t.Errorf("status waits with the files: %q", st.Summary)
		}
		sim.Sleep(20 * time.Second)
		s.stays(first)
	})
}

// The runner hears neither of the lower value nor of the next leader. withService fails the test if
// another command starts while it still relies on the higher one.
func TestLowerPatienceOverlapsNoService(t *testing.T) {
	withService(t, false, func(s *oneService, first *fakeCommand) {
		mustAll(s.c, askPatience(s.c, 15*time.Second))
		sim.Sleep(time.Second)
		s.runners[first.node].dead.Store(true)
		mustAll(s.c, askPatience(s.c, 0))
		old := s.c.Leader().ID
		s.c.Stop(old)
		s.c.Start(old)
		sim.Sleep(10 * time.Second)
		s.stays(first)
		second := s.awaitOther(first, 15*time.Second)

		s.runners[first.node].dead.Store(false)
		sim.Sleep(40 * time.Second)
		s.runners[second.node].dead.Store(true)
		s.awaitOther(second, 10*time.Second)
	})
}

func TestPatienceDelaysNoOrderlyStopAndNoForce(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		ctx, leader := c.TB.Context(), c.Leader().ID
		a, b := claimantOn(c, leader%3+1), claimantOn(c, leader)
		mustAll(c, askPatience(c, 15*time.Second), b.Mkdir(ctx, "db"))
		a.take()
		for i := range 20 {
			mustAll(c, a.create("db", fmt.Sprint(i)))
		}
		c.World.Isolate(a.Host.ID)
		began := time.Now()
		b.must("owner.take", api.OwnerRequest{Force: true})
		if took := time.Since(began); took > 6*time.Second {
			t.Errorf("a forced take took %v", took)
		}
		c.Heal()
		sim.Sleep(15 * time.Second)

		began = time.Now()
		c.Stop(leader)
		mustAll(c, a.Mkdir(ctx, "next"))
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("a stop of the leader took %v", took)
		}
	})
}

func TestPatienceIsRefused(t *testing.T) {
	hasty := func(cfg *config.Config) { cfg.CallDeadline = 20 * time.Second }
	sim.Run(t, sim.Options{Tune: hasty}, func(c *sim.Cluster) {
		wantKind(c, "too much", askPatience(c, time.Minute), honeyant.Invalid, "5s to 15s")
		wantKind(c, "a short deadline", askPatience(c, 11*time.Second), honeyant.Invalid, "call_deadline", "21s")
		mustAll(c, askPatience(c, 10*time.Second))
	})
}

func TestStatusAdvisesPatience(t *testing.T) {
	for _, leads := range []bool{false, true} {
		withService(t, leads, func(s *oneService, first *fakeCommand) {
			c := s.c
			cutOffFor(c, first.node, 9*time.Second)
			old := c.Leader().ID
			c.Stop(old)
			c.Start(old)
			c.Settle()
			st := status(c)
			longest := st.Patience.Longest
			if longest == nil || longest.Node != first.node.String() || longest.Seconds < 9 || longest.Seconds > 13 {
				t.Fatalf("leader %v: %+v", leads, longest)
			}
			advised := time.Duration(st.Patience.AdvisedSeconds) * time.Second
			if !says(st, fmt.Sprint("honeyant patience ", advised)) {
				t.Errorf("%q", st.Summary)
			}

			mustAll(c, askPatience(c, advised))
			if st := status(c); says(st, "taken for dead") || st.Patience.Seconds != advised.Seconds() {
				t.Errorf("%+v, %q", st.Patience, st.Summary)
			}
			sim.Sleep(10 * time.Second)
			second := s.awaitOther(first, time.Second)
			cutOffFor(c, second.node, 9*time.Second)
			s.stays(second)
		})
	}
}

func TestWhatNeedsNoPatience(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
		quiet := func(after string) {
			if longest := status(c).Patience.Longest; longest != nil {
				t.Fatalf("after %s: %+v", after, longest)
			}
		}
		mustAll(c, c.Leader().Command("node.label", handlers.LabelRequest{Node: "n4", Zone: honeyant.LaptopZone}, nil))
		lockable(c)
		sim.Sleep(5 * time.Second)
		cutOffFor(c, 4, 8*time.Second)
		quiet("a laptop's sleep")

		follower := c.Leader().ID%3 + 1
		c.Stop(follower)
		sim.Sleep(8 * time.Second)
		c.Start(follower).Volume()
		sim.Sleep(15 * time.Second)
		quiet("a restart")

		c.PowerOff(c.Leader().ID)
		sim.Sleep(15 * time.Second)
		quiet("the leader's death")
	})
}

func TestPatienceLetsAnIdleColonyRest(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		leader := c.Leader().ID
		follower := leader%3 + 1
		c.Host(follower).Volume()
		mustAll(c, askPatience(c, 15*time.Second), askPatience(c, 5*time.Second))
		sim.Sleep(time.Second)
		cutOffFor(c, follower, 7*time.Second)
		sim.Sleep(80 * time.Second)
		var raft atomic.Int32
		c.World.Tap(leader, follower, func(p rpc.Proto, b []byte) []byte {
			if p == rpc.ProtoRaft {
				raft.Add(1)
			}
			return b
		})
		sim.Sleep(40 * time.Second)
		if sent := raft.Load(); sent > 0 || status(c).Patience.Longest == nil {
			t.Errorf("%d messages from raft, %+v", sent, status(c).Patience)
		}
	})
}
