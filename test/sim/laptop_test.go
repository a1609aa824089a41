package sim_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/test/sim"
)

// withLaptop gives n1 and n2 the stores. The other machines only mount.
func withLaptop(laptop string) func(*config.Config) {
	return func(c *config.Config) {
		if onlyMounts("n1", "n2")(c); c.Name == laptop {
			c.Zone = honeyant.LaptopZone
		}
	}
}

func TestAnyOfTwoStoresAndAWitnessMayDie(t *testing.T) {
	for dead := honeyant.NodeID(1); dead <= 3; dead++ {
		t.Run(fmt.Sprint(dead), func(t *testing.T) {
			box := newInbox(t)
			sim.Run(t, sim.Options{Tune: withLaptop("")}, func(c *sim.Cluster) {
				change(t, c, alerts.SetRequest{Set: []string{"webhook=" + box.URL}})
				made := fill(c, 3, "a", 3, 300_000)
				awaitSafe(c)
				c.PowerOff(dead)
				next, last := dead%3+1, (dead+1)%3+1
				same(c, last, writesWithin(c, c.Host(next), "b", noticed))
				same(c, next, made)
				c.Eventually("the alert", time.Minute, func() bool { n, _ := box.count("begins node/" + dead.String()); return n == 1 })
				c.Start(dead)
				awaitSafe(c)
			})
		})
	}
}

// With two stores, the third machine would be the witness.
func TestALaptopNeitherVotesNorIsMissed(t *testing.T) {
	box := newInbox(t)
	sim.Run(t, sim.Options{Nodes: 2, Tune: withLaptop("n3")}, func(c *sim.Cluster) {
		change(t, c, alerts.SetRequest{Set: []string{"webhook=" + box.URL}})
		c.Join()
		made := fill(c, 3, "a", 2, 300_000)
		calm := func(when string) {
			t.Helper()
			sim.Sleep(2 * time.Minute)
			s := status(c)
			if n, all := box.count(""); n > 0 || s.Health != "ok" || !says(s, "has everything that is acknowledged") {
				t.Errorf("%s: told %q; %s: %q", when, all, s.Health, s.Summary)
			}
			if laptop := nodeIn(s, 3); !laptop.Laptop || laptop.Role != "none" || laptop.Fault != "" {
				t.Errorf("%s: %+v", when, laptop)
			}
		}
		calm("while it is on")
		c.PowerOff(3)
		calm("while it is down")
		sim.Sleep(9 * time.Minute)
		calm("while it is out")
		c.Start(3)
		same(c, 3, made)

		c.PowerOff(1, 3)
		sim.Sleep(15 * time.Second)
		if s := statusOn(c, c.Host(2)); !says(s, "n1 does not answer") || says(s, "n3") {
			t.Errorf("in an outage: %q", s.Summary)
		}
	})
}

// A server that only mounts is missed, until a person says that it is a laptop. Then the formats
// do not wait for it either, although this leader has never heard its version.
func TestAnAbsentMachineIsLabelledALaptop(t *testing.T) {
	box := newInbox(t)
	sim.Run(t, sim.Options{Nodes: 4, Level: wire.Eighth, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
		upgrade := func(req api.UpgradeRequest) (r api.UpgradeReply) {
			succeed(c, c.Leader().Command("upgrade", req, &r))
			return r
		}
		upgrade(api.UpgradeRequest{Hold: true})
		change(t, c, alerts.SetRequest{Set: []string{"webhook=" + box.URL}})
		if s := status(c); s.Health != "ok" || !says(s, "honeyant upgrade --finish") {
			t.Errorf("status hides the held formats: %q", s.Summary)
		}
		c.PowerOff(4)
		c.Eventually("the alert", time.Minute, func() bool { n, _ := box.count("begins node/n4"); return n == 1 })
		old := c.Leader().ID
		c.Stop(old)
		c.Start(old)
		c.Settle()
		if r := upgrade(api.UpgradeRequest{Finish: true}); len(r.Waits) != 1 || !says(status(c), "node label n4 --zone laptop") {
			t.Errorf("%+v, %q", r, status(c).Summary)
		}

		succeed(c, c.Leader().Command("node.label", handlers.LabelRequest{Node: "n4", Zone: honeyant.LaptopZone}, nil))
		sim.Sleep(2 * time.Minute)
		if r := upgrade(api.UpgradeRequest{}); r.Level <= uint32(wire.Eighth) || !strings.Contains(r.Text(false), "laptops that are off: n4") {
			t.Errorf("%+v: %s", r, r.Text(false))
		}
		if s := status(c); s.Health != "ok" || s.CanLose != 1 || len(s.Findings) > 0 {
			t.Errorf("may lose %d: %q", s.CanLose, s.Summary)
		}
		c.Start(4)
		same(c, 1, writesWithin(c, c.Host(4), "f", noticed))
	})
}

func TestAWitnessThatIsLabelledALaptopStopsVoting(t *testing.T) {
	box := newInbox(t)
	sim.Run(t, sim.Options{Tune: onlyMounts("n2", "n3")}, func(c *sim.Cluster) {
		change(t, c, alerts.SetRequest{Set: []string{"webhook=" + box.URL}})
		made := fill(c, 1, "a", 2, 300_000)
		succeed(c, c.Leader().Command("node.label", handlers.LabelRequest{Node: "n1", Zone: honeyant.LaptopZone}, nil))
		sim.Sleep(time.Minute)
		if s := status(c); !nodeIn(s, 1).Laptop || s.Health != "ok" {
			t.Fatalf("%+v: %q", s.Nodes, s.Summary)
		}
		same(c, 1, made)

		c.PowerOff(2, 3) // as the laptop sees it when it is on a train
		sim.Sleep(2 * time.Minute)
		if _, all := box.count(""); slices.Contains(all, "begins outage") {
			t.Errorf("the laptop has sent an alert: %q", all)
		}
	})
}

func TestHeldFormatsNameTheCommandThatReleasesThem(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 1, Level: wire.Eighth}, func(c *sim.Cluster) {
		succeed(c, c.Leader().Command("upgrade", api.UpgradeRequest{Hold: true}, nil))
		err := c.Leader().Command("policy.set", handlers.PolicyRequest{Path: "/", InVolume: true, Set: []string{"copies=inherit"}}, nil)
		if err == nil || !strings.Contains(err.Error(), "upgrade --finish") {
			t.Error(err)
		}
		c.Eventually("the first heartbeat, which tells of newer formats", 2*time.Second, func() bool { return says(status(c), "honeyant upgrade --finish") })
	})
}
