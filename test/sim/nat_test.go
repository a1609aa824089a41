package sim_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/test/sim"
)

// failOver is promise 4 for a colony with relays.
const failOver = 10 * time.Second

func behindNAT(nodes int, ids ...honeyant.NodeID) sim.Options {
	return sim.Options{Nodes: nodes, NAT: ids}
}

func awaitPaths(c *sim.Cluster, want string) {
	c.TB.Helper()
	got := ""
	defer func() {
		if got != want {
			c.TB.Logf("the paths are %s", got)
		}
	}()
	c.Eventually(want, time.Minute, func() bool { got = fmt.Sprint(status(c).Paths); return got == want })
}

// awaitOnlyRelay waits until nothing but the relay keeps a machine from being spare.
func awaitOnlyRelay(c *sim.Cluster) (s api.Status) {
	c.TB.Helper()
	c.Eventually("a colony that depends on its relay", 2*time.Minute, func() bool {
		if s = status(c); s.CanLose > 0 {
			c.TB.Fatalf("%s %v", s.Headline, s.Paths)
		}
		return s.BesidesRelays == 1 && s.Health == "ok"
	})
	return s
}

// leadBehindNAT restarts leaders until one behind NAT leads.
func leadBehindNAT(c *sim.Cluster) *sim.Host {
	c.TB.Helper()
	for range 20 {
		lead := c.Leader()
		if nodeIn(status(c), lead.ID).Address == honeyant.NAT {
			return lead
		}
		c.Stop(lead.ID)
		c.Start(lead.ID)
		c.Settle()
	}
	c.TB.Fatal("no machine behind NAT comes to lead")
	return nil
}

// allWork has each running machine write a file that the next one reads.
func allWork(c *sim.Cluster, name string) {
	c.TB.Helper()
	hosts := slices.DeleteFunc(c.Hosts(), func(h *sim.Host) bool { return h.Node() == nil })
	for i, h := range hosts {
		same(c, hosts[(i+1)%len(hosts)].ID, writesWithin(c, h, fmt.Sprint(name, h.ID), failOver))
	}
}

const onePathEach = "[{n2 n1 outbound []} {n3 n1 outbound []} {n2 n3 relay [n1]}]"

func TestOneReachableMachineIsEnough(t *testing.T) {
	sim.Run(t, behindNAT(3, 2, 3), func(c *sim.Cluster) {
		made := fill(c, 2, "f", 6, 100_000)
		allWork(c, "first")
		awaitPaths(c, onePathEach)
		s := awaitOnlyRelay(c)
		if text := strings.Join(s.Summary, " "); !strings.Contains(text, "n1 is the only relay") || strings.Contains(s.Headline, "can fail") {
			t.Errorf("%s %s", s.Headline, text)
		}
		c.Eventually("copies behind NAT", time.Minute, func() bool { return whole(c) && usedOn(c, 2) > 0 && usedOn(c, 3) > 0 })
		if err := c.Leader().Command("node.remove", api.RemoveRequest{Node: "n1", Force: true}, nil); !errors.Is(err, honeyant.Conflict) || !strings.Contains(err.Error(), "NAT") {
			t.Errorf("removing the only relay: %v", err)
		}

		lead := leadBehindNAT(c)
		allWork(c, "led")
		awaitOnlyRelay(c)
		c.PowerOff(lead.ID)
		allWork(c, "without")
		same(c, 5-lead.ID, made)
		c.Start(lead.ID)
		awaitOnlyRelay(c)

		c.PowerOff(1, 2, 3)
		for _, id := range []honeyant.NodeID{3, 2, 1} {
			sim.Sleep(2 * time.Minute) // the pauses between tries must not grow too long
			c.Start(id)
		}
		began := time.Now()
		if c.Leader(); time.Since(began) > failOver {
			t.Errorf("a leader after %v", time.Since(began))
		}
		awaitOnlyRelay(c)
		same(c, 3, made)
	})
}

// Two of the three voters are behind NAT, so their majority needs a relay.
func TestRelayIsSwitched(t *testing.T) {
	for name, fail := range map[string]func(*sim.Cluster, ...honeyant.NodeID){"kill": (*sim.Cluster).Kill, "power": (*sim.Cluster).PowerOff} {
		for _, natLeads := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " natLeads=", natLeads), func(t *testing.T) {
				sim.Run(t, behindNAT(3, 2, 3), func(c *sim.Cluster) {
					if natLeads {
						leadBehindNAT(c)
					}
					allWork(c, "before") // all connections go through n1
					c.Join()
					awaitPaths(c, "[{n2 n1 outbound []} {n3 n1 outbound []} {n2 n3 relay [n1 n4]} {n2 n4 outbound []} {n3 n4 outbound []}]")
					awaitSafe(c)
					sim.Sleep(time.Duration(c.Rand.IntN(3000)) * time.Millisecond)
					began := time.Now()
					fail(c, 1)
					made := writesWithin(c, c.Host(2), "during", failOver)
					t.Logf("a write took %v", time.Since(began))
					same(c, 3, made)
					allWork(c, "after")
					awaitPaths(c, "[{n2 n3 relay [n4]} {n2 n4 outbound []} {n3 n4 outbound []}]")
				})
			})
		}
	}
}

// A second relay counts only while both machines reach it.
func TestStatusCountsRelaysThatWork(t *testing.T) {
	sim.Run(t, behindNAT(3, 2, 3), func(c *sim.Cluster) {
		c.Join()
		awaitSafe(c)
		c.World.Cut(2, 4)
		c.Eventually("nothing to be spare", noticed, func() bool { return status(c).CanLose == 0 })
		awaitPaths(c, "[{n2 n1 outbound []} {n3 n1 outbound []} {n2 n3 relay [n1]} {n2 n4 none []} {n3 n4 outbound []}]")
		if s := status(c); s.Health != "degraded" || !strings.Contains(s.Headline, "cannot reach each other") {
			t.Errorf("%s: %s", s.Health, s.Headline)
		}
		c.Heal()
		awaitSafe(c)
		c.BreakPort(4, sim.PortClosedToNew) // its lines stay
		c.Eventually("nothing to be spare", noticed, func() bool { return status(c).CanLose == 0 })
	})
}

func TestOneMachineBehindNATNeedsNoRelay(t *testing.T) {
	sim.Run(t, behindNAT(3, 3), func(c *sim.Cluster) {
		awaitSafe(c)
		awaitPaths(c, "[{n3 n1 outbound []} {n3 n2 outbound []}]")
		c.PowerOff(1)
		allWork(c, "f")
	})
}

// n4 joins behind NAT. n5 only mounts, and its port is closed without its knowing.
func TestJoinWhileTheLeaderIsBehindNAT(t *testing.T) {
	o := behindNAT(3, 2, 3, 4)
	o.Tune = func(cfg *config.Config) {
		if cfg.Name == "n5" {
			cfg.Stores = nil
		}
	}
	sim.Run(t, o, func(c *sim.Cluster) {
		leadBehindNAT(c)
		c.Join()
		c.World.Hide(5, true)
		c.Join()
		c.Settle()
		allWork(c, "f")
		if s := awaitOnlyRelay(c); !strings.Contains(fmt.Sprint(s.Paths), "{n4 n5 relay [n1]}") {
			t.Errorf("paths: %v", s.Paths)
		}
	})
}

// Two machines move behind NAT while they are off, so each has a map that is wrong about both.
func TestMachinesMoveBehindNATAndBack(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		made := fill(c, 1, "f", 3, 100_000)
		move := func(hidden bool, address string) {
			c.PowerOff(2, 3)
			for _, id := range []honeyant.NodeID{2, 3} {
				c.World.Hide(id, hidden)
				c.Advertise(id, address)
				c.Start(id)
			}
			c.Eventually("the new addresses", time.Minute, func() bool {
				s := status(c)
				return len(s.Nodes) == 3 && (s.Nodes[1].Address == honeyant.NAT) == hidden && (s.Nodes[2].Address == honeyant.NAT) == hidden
			})
		}
		move(true, honeyant.NAT)
		awaitOnlyRelay(c)
		same(c, 3, made)
		leadBehindNAT(c)
		move(false, "")
		awaitSafe(c)
		awaitPaths(c, "[]")
	})
}

// The steps of the manual for an only relay that is gone for good.
func TestOnlyRelayIsReplaced(t *testing.T) {
	sim.Run(t, behindNAT(3, 2, 3), func(c *sim.Cluster) {
		made := fill(c, 2, "f", 3, 100_000)
		awaitOnlyRelay(c)
		c.PowerOff(1)
		sim.Sleep(noticed)
		s := statusOn(c, c.Host(3))
		if text := strings.Join(s.Summary, " "); s.Health != "critical" || !strings.HasPrefix(s.Headline, "n1 does not answer") ||
			!strings.Contains(text, "cannot reach n2 without a relay") || strings.Contains(text, "promote") {
			t.Errorf("without the relay: %s %s", s.Headline, text)
		}
		_ = c.TryStop(2) // it cannot flush
		c.World.Hide(2, false)
		c.Advertise(2, c.Host(2).Addr)
		c.Start(2)
		sim.Sleep(time.Second)
		if err := c.Host(3).Command("node.meet", map[string]string{"address": c.Host(2).Addr}, nil); err != nil {
			t.Fatal(err)
		}
		awaitPaths(c, "[{n3 n2 outbound []}]")
		c.Eventually("the new address", time.Minute, func() bool { return nodeIn(status(c), 2).Address == c.Host(2).Addr })
		same(c, 3, made)
	})
}

func TestFirstMachineCannotBeBehindNAT(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new")
	_, err := daemon.Init(t.Context(), daemon.NodeOptions{Dir: dir, Listen: "127.0.0.1:1", Advertise: "nat"})
	if _, left := os.Stat(config.Layout(dir).ConfigFile()); !errors.Is(err, honeyant.Invalid) || left == nil {
		t.Errorf("%v; its configuration: %v", err, left)
	}
}

// Each leg has a round trip of 150 ms, so the relayed pair is at the limit of 300 ms.
func TestRelayAtADistance(t *testing.T) {
	sim.Run(t, behindNAT(3, 2, 3), func(c *sim.Cluster) {
		for _, id := range []honeyant.NodeID{2, 3} {
			c.World.Delay(1, id, 75*time.Millisecond)
			c.World.Delay(id, 1, 75*time.Millisecond)
		}
		allWork(c, "f")
		awaitOnlyRelay(c)
	})
}
