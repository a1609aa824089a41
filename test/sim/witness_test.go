package sim_test

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/test/sim"
)

func TestAServerThatOnlyMountsVotesOnlyWhenChosen(t *testing.T) {
	tune := func(c *config.Config) {
		onlyMounts("n1", "n2", "n3")(c)
		c.OutAfter = 20 * time.Second
	}
	sim.Run(t, sim.Options{Nodes: 4, Tune: tune}, func(c *sim.Cluster) {
		onlyMountsStill := func(when string) {
			t.Helper()
			sim.Sleep(time.Minute)
			s := status(c)
			if nodeIn(s, 3).Voter || nodeIn(s, 4).Role != "none" || c.Host(4).Command("store.key", nil, nil) == nil {
				t.Fatalf("%s: %+v", when, s.Nodes)
			}
		}
		c.PowerOff(3)
		onlyMountsStill("while a store is out")
		c.Start(3)
		c.Settle()

		succeed(c, c.Host(4).Command("node.label", handlers.LabelRequest{Node: "n3", Zone: "osaka"}, nil))
		sim.Sleep(3 * time.Second)
		setPolicy(c, "/", "far=osaka")
		onlyMountsStill("while a store is far")
		if s := status(c); s.Health != "ok" || s.CanLose != 0 {
			t.Errorf("two near stores are %s, and may lose %d: %q", s.Health, s.CanLose, s.Summary)
		}

		succeed(c, c.Host(1).Command("node.label", handlers.LabelRequest{Node: "n4", Zone: "witness"}, nil))
		c.Eventually("the vote of the witness", time.Minute, func() bool { return nodeIn(status(c), 4).Voter })
	})
}
