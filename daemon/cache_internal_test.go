package daemon

import (
	"slices"
	"testing"

	"github.com/honeyant/honeyant"
)

func TestCacheKnowsWhatIsNear(t *testing.T) {
	m := colonyOf("s", "s", "s", "sd", "s")
	for i := range m.Nodes {
		m.Nodes[i].Zone = "east"
	}
	m.Nodes[4].Zone = "west"
	c := &diskCache{self: 2, known: always(m)}
	for store, want := range map[honeyant.StoreID]distance{2: onNode, 1: inZone, 4: inOtherZone, 5: inOtherZone} {
		if got := c.distanceOf(honeyant.ChunkRef{Replicas: []honeyant.Replica{{Store: 5}, {Store: store}}}); got != want {
			t.Errorf("store %s: distance %d, want %d", store, got, want)
		}
	}
	if got := c.neighbours(); !slices.Equal(got, []honeyant.NodeID{3, 1}) {
		t.Errorf("neighbours: %v", got)
	}
}
