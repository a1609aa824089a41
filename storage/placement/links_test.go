package placement_test

import (
	"math/rand/v2"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/placement"
)

func TestSlowLinksGetFewerCopiesAndCostNoSpace(t *testing.T) {
	for _, tc := range []struct {
		rate        float64
		least, most int64 // copies of the first 1,000 chunks on the third node
	}{{10, 60, 200}, {70, 600, 730}, {0, 600, 730}} {
		m := cluster(10000, 10000, 10000)
		o := placement.Options{Size: 1, Rand: rand.NewPCG(1, 2).Uint64, Links: placement.Links{2: 100, 3: tc.rate}}
		for chunks := 1; chunks <= 14990; chunks++ {
			ids, err := placement.Choose(m, honeyant.Policy{}, 2, o)
			if len(ids) != 2 {
				t.Fatalf("rate %v: only %d of 15,000 chunks fit: %v", tc.rate, chunks, err)
			}
			for _, id := range ids {
				m.Stores[id/10-1].Available--
			}
			if got := 10000 - m.Stores[2].Available; chunks == 1000 && (got < tc.least || got > tc.most) {
				t.Errorf("rate %v: %d copies, want %d to %d", tc.rate, got, tc.least, tc.most)
			}
		}
	}
}
