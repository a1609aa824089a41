package sim_test

import (
	"errors"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/test/sim"
)

// A command about a name that two machines have does nothing: it could mean the wrong one. Machines
// of one image have one host name, so this happens by itself.
func TestCommandsRefuseAmbiguousNames(t *testing.T) {
	same := func(c *config.Config) { c.Name = "debian" }
	sim.Run(t, sim.Options{Nodes: 2, Tune: same}, func(c *sim.Cluster) {
		var show api.ShowReply
		if err := c.Leader().Command("node.show", api.Target{Node: "debian"}, &show); !errors.Is(err, honeyant.Conflict) {
			t.Errorf("node show of two: %v, %+v", err, show)
		}
		if err := c.Leader().Command("node.label", handlers.LabelRequest{Node: "n2", Name: "attic"}, nil); err != nil {
			t.Fatal(err)
		}
		sim.Sleep(3 * time.Second)
		for name, id := range map[string]string{"attic": "n2", "debian": "n1"} {
			if err := c.Leader().Command("node.show", api.Target{Node: name}, &show); err != nil || show.Node.ID != id {
				t.Errorf("node show %s: %v, %+v", name, err, show.Node)
			}
		}
	})
}

// Machines called n1 and n2 that joined the other way round have each other's IDs: neither is
// removed for the other, and a number means an ID.
func TestNamesThatAreIDsOfOthersAreRefused(t *testing.T) {
	swapped := func(c *config.Config) { c.Name = map[string]string{"n1": "n2", "n2": "n1"}[c.Name] }
	sim.Run(t, sim.Options{Nodes: 2, Tune: swapped}, func(c *sim.Cluster) {
		var show api.ShowReply
		for _, name := range []string{"n1", "n2"} {
			if err := c.Leader().Command("node.show", api.Target{Node: name}, &show); !errors.Is(err, honeyant.Conflict) {
				t.Errorf("node show %s, the ID of one and the name of the other: %v, %+v", name, err, show.Node)
			}
		}
		if err := c.Leader().Command("node.show", api.Target{Node: "2"}, &show); err != nil || show.Node.ID != "n2" {
			t.Errorf("node show 2: %v, %+v", err, show.Node)
		}
		if err := c.Leader().Command("node.label", handlers.LabelRequest{Node: "2", Name: "n2"}, nil); !errors.Is(err, honeyant.Exist) {
			t.Errorf("the name of another: %v", err)
		}
	})
}

// A label is shown on terminals and in tables: it is a name as in the configuration, or refused.
func TestLabelsAreNames(t *testing.T) {
	zone := func(c *config.Config) {
		if c.Name == "n2" {
			c.Zone = "cellar"
		}
	}
	sim.Run(t, sim.Options{Nodes: 2, Tune: zone}, func(c *sim.Cluster) {
		for _, tc := range []struct {
			label handlers.LabelRequest
			kind  honeyant.Kind
		}{
			{handlers.LabelRequest{Node: "n1", Name: "x y"}, honeyant.Invalid},
			{handlers.LabelRequest{Node: "n1", Zone: "\x1b[31m"}, honeyant.Invalid},
			{handlers.LabelRequest{Node: "n2", Zone: "attic"}, honeyant.Conflict}, // its configuration would win
		} {
			if err := c.Leader().Command("node.label", tc.label, nil); !errors.Is(err, tc.kind) {
				t.Errorf("%+v: %v, want %v", tc.label, err, tc.kind)
			}
		}
		if err := c.Leader().Command("node.label", handlers.LabelRequest{Node: "n1", Zone: "attic"}, nil); err != nil {
			t.Error(err)
		}
	})
}
