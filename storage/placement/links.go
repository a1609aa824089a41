package placement

import (
	"slices"

	"github.com/honeyant/honeyant"
)

// Links is the measured throughput from the writer to other nodes, in any one unit.
type Links map[honeyant.NodeID]float64

const (
	slowLink   = 0.5     // of the fastest link; smaller differences may be noise
	leastShare = 1.0 / 8 // of its weight that a slow node keeps
	// A node that needs a copy of every chunk to fill up cannot catch up later. Stay short of that.
	mostBehind = 0.9
)

// discount lowers the weight of nodes behind slow links, unless that would strand space [L6].
func (l Links) discount(all []candidate, zones, copies int) {
	if len(l) < 2 {
		return
	}
	var fastest, total, emptiest float64
	byZone := make([]float64, zones)
	for _, c := range all {
		fastest, emptiest = max(fastest, l[c.node]), max(emptiest, c.weight)
		total += c.weight
		byZone[c.zone] += c.weight
	}
	if zones > copies {
		emptiest = slices.Max(byZone)
	}
	if emptiest*float64(copies) > mostBehind*total {
		return
	}
	for i, c := range all {
		if rate := l[c.node]; rate > 0 && rate < slowLink*fastest {
			all[i].weight *= max(leastShare, rate/fastest)
		}
	}
}
