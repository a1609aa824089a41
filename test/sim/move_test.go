package sim_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/test/sim"
)

func moved(id honeyant.NodeID) string { return fmt.Sprintf("10.9.9.%d:7268", id) }

// atHome waits until the colony is whole, with each machine where it is.
func atHome(c *sim.Cluster) {
	c.TB.Helper()
	c.Settle()
	c.Eventually("a map with the present addresses", time.Minute, func() bool {
		for _, h := range c.Hosts() {
			for _, other := range c.Hosts() {
				if one, _ := h.Node().Map().Node(other.ID); one.Address != other.Addr {
					return false
				}
			}
		}
		return true
	})
}

// All machines but one come back with new addresses at the same time.
func TestMostMachinesMove(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 4}, func(c *sim.Cluster) {
		for _, h := range c.Hosts() {
			c.Stop(h.ID)
		}
		for _, h := range c.Hosts()[1:] {
			c.Move(h.ID, moved(h.ID))
		}
		for _, h := range c.Hosts() {
			c.Start(h.ID)
		}
		atHome(c)
	})
}

// All machines come back with new addresses at the same time: nobody knows anybody, until a person
// names one machine to the others.
func TestAllMachinesMove(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		for _, h := range c.Hosts() {
			c.Stop(h.ID)
			c.Move(h.ID, moved(h.ID))
		}
		for _, h := range c.Hosts() {
			c.Start(h.ID)
		}
		for _, id := range []honeyant.NodeID{2, 3} {
			var reply daemon.MeetReply
			if err := c.Host(id).Command("node.meet", daemon.MeetRequest{Address: "10.9.9.1"}, &reply); err != nil || reply.Node != "n1" {
				t.Errorf("%v met %+v, %v", id, reply, err)
			}
		}
		atHome(c)
	})
}

// The map that all keep has the same useless address for all, as versions made it that took a
// Docker bridge's.
func TestMapIsWrongEverywhere(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		for _, h := range c.Hosts() {
			c.Stop(h.ID)
			layout := config.Layout(h.Dir())
			m, err := cluster.LoadMap(layout.MapFile())
			if err != nil {
				t.Fatal(err)
			}
			for i := range m.Nodes {
				m.Nodes[i].Address = "172.17.0.1:7268"
			}
			if err := cluster.SaveMap(layout.MapFile(), m); err != nil {
				t.Fatal(err)
			}
		}
		for _, h := range c.Hosts() {
			c.Start(h.ID)
		}
		atHome(c)
	})
}

// A node that announces an address at which nobody answers, or another one, stays in the map where
// it was.
func TestWrongAddressIsNotBelieved(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		for _, h := range c.Hosts() {
			for _, wrong := range []string{"172.17.0.1:7268", c.Host(h.ID%3 + 1).Addr} {
				c.Stop(h.ID)
				cfg, err := config.Load(h.Dir())
				if err != nil {
					t.Fatal(err)
				}
				cfg.Advertise = wrong
				if err := config.Write(h.Dir(), cfg); err != nil {
					t.Fatal(err)
				}
				c.Start(h.ID)
				c.Settle()
				sim.Sleep(30 * time.Second)
				atHome(c)
			}
		}
	})
}
