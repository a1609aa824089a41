package sim_test

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/test/sim"
)

// Links are cut in every direction while all nodes write. Nodes that can reach a majority go on;
// those that cannot get an errno in time; nothing that was acknowledged is lost, on either side.
func TestPartitions(t *testing.T) {
	cases := []struct {
		name string
		cut  func(c *sim.Cluster, lead, a, b honeyant.NodeID)
		may  []int // who may fail: 0 the leader, 1 a, 2 b
		most time.Duration
	}{
		{"leader isolated", func(c *sim.Cluster, lead, a, b honeyant.NodeID) { c.World.Isolate(lead) }, []int{0}, 6 * time.Second},
		{"follower isolated", func(c *sim.Cluster, lead, a, b honeyant.NodeID) { c.World.Isolate(a) }, []int{1}, 6 * time.Second},
		{"all apart", func(c *sim.Cluster, lead, a, b honeyant.NodeID) {
			c.World.Isolate(lead)
			c.World.Cut(a, b)
		}, []int{0, 1, 2}, 0},
		{"followers apart", func(c *sim.Cluster, lead, a, b honeyant.NodeID) { c.World.Cut(a, b) }, nil, 15 * time.Second},
		{"client cut from leader", func(c *sim.Cluster, lead, a, b honeyant.NodeID) { c.World.Cut(a, lead) }, []int{1}, 15 * time.Second},
		{"leader deaf", func(c *sim.Cluster, lead, a, b honeyant.NodeID) {
			c.World.CutOneWay(a, lead)
			c.World.CutOneWay(b, lead)
		}, []int{0}, 15 * time.Second},
		{"leader mute", func(c *sim.Cluster, lead, a, b honeyant.NodeID) {
			c.World.CutOneWay(lead, a)
			c.World.CutOneWay(lead, b)
		}, []int{0}, 15 * time.Second},
		{"follower deaf", func(c *sim.Cluster, lead, a, b honeyant.NodeID) {
			c.World.CutOneWay(lead, a)
			c.World.CutOneWay(b, a)
		}, []int{1}, 15 * time.Second},
		{"follower mute", func(c *sim.Cluster, lead, a, b honeyant.NodeID) {
			c.World.CutOneWay(a, lead)
			c.World.CutOneWay(a, b)
		}, []int{1}, 15 * time.Second},
		{"follower mute to leader", func(c *sim.Cluster, lead, a, b honeyant.NodeID) {
			c.World.CutOneWay(a, lead)
		}, []int{1}, 15 * time.Second},
		{"leader mute to follower", func(c *sim.Cluster, lead, a, b honeyant.NodeID) {
			c.World.CutOneWay(lead, a)
		}, []int{1}, 15 * time.Second},
	}
	for i, one := range cases {
		if testing.Short() && i%10 != 0 {
			continue
		}
		t.Run(one.name, func(t *testing.T) {
			sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
				lead := c.Leader().ID
				roles := []honeyant.NodeID{lead, lead%3 + 1, (lead+1)%3 + 1}
				writers := writersOn(c, "w", 300_000)
				for _, i := range one.may {
					writers[roles[i]-1].cut = true
				}
				work(c, writers, func() {
					sim.Sleep(time.Duration(c.Rand.IntN(200_000)) * time.Microsecond)
					one.cut(c, roles[0], roles[1], roles[2])
					sim.Sleep(35 * time.Second)
					c.Heal()
					sim.Sleep(10 * time.Second)
				})
				noLonger(writers, one.most)
				c.Settle()
				verify(c, writers)
				for _, w := range writers { // all go on afterwards
					w.cut = false
				}
				work(c, writers, func() { sim.Sleep(3 * time.Second) })
				verify(c, writers)
			})
		})
	}
}
