package commands

import (
	"slices"
	"time"

	"github.com/honeyant/honeyant"
)

// attentive is how long a machine may be silent and still be counted on: three heartbeats.
const attentive = 3 * time.Second

// heard returns the map without the machines that are silent but not yet down, or that a new leader
// has not heard from. silent gives the duration for those lost recently.
func (n *Node) heard(m *honeyant.Map) (seen *honeyant.Map, silent map[honeyant.NodeID]time.Duration) {
	silent = map[honeyant.NodeID]time.Duration{}
	own := *m
	own.Nodes = slices.Clone(m.Nodes)
	for _, r := range n.Tracker.Reports() {
		i := slices.IndexFunc(own.Nodes, func(one honeyant.Node) bool { return one.ID == r.Node })
		if i < 0 || own.Nodes[i].State != honeyant.NodeUp || r.Heard && r.Silent < attentive {
			continue
		}
		own.Nodes[i].State = honeyant.NodeDown
		if r.Silent >= attentive {
			silent[r.Node] = r.Silent
		}
	}
	return &own, silent
}
