package cluster

import (
	"testing"

	"github.com/honeyant/honeyant"
)

func TestDriftingCapacityIsNotCommitted(t *testing.T) {
	const capacity = 10 << 30
	tracker := &Tracker{resized: map[honeyant.StoreID]sizeChange{}}
	for change, want := range map[int64]bool{-4096: false, 1 << 20: false, -100 << 20: true, 1 << 30: true} {
		tracker.usage = map[honeyant.StoreID]StoreUsage{1: {ID: 1, Capacity: capacity + change}}
		if op := tracker.measure(&honeyant.Store{ID: 1, Capacity: capacity}); (op != nil) != want {
			t.Errorf("a change of %d bytes commits %v", change, op)
		}
	}
}
