package cluster

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
)

// However many stores there are, a reply names few. A large change arrives with the next one, a
// small one within a rotation.
func TestRepliesDoNotGrowWithTheColony(t *testing.T) {
	for _, stores := range []int{100, 300} {
		synctest.Test(t, func(t *testing.T) {
			tracker := NewTracker(TrackerOptions{})
			defer tracker.Close()
			tracker.nodes = map[honeyant.NodeID]*heartbeatState{2: {}}
			m := &honeyant.Map{}
			for id := range honeyant.StoreID(stores) {
				m.Stores = append(m.Stores, honeyant.Store{ID: id, Available: 1 << 30})
			}
			known := &honeyant.Map{Stores: slices.Clone(m.Stores)}
			beats := func(n int) (last int) {
				for range n {
					time.Sleep(DefaultEvery)
					for i := range m.Stores {
						tracker.noteSize(&m.Stores[i])
					}
					sizes := tracker.sizesFor(2, m, time.Now())
					known, last = withSizes(known, sizes), len(sizes)
				}
				return last
			}
			beats(sizeRepeats)
			for i := range m.Stores {
				m.Stores[i].Available -= 1 << 20
			}
			m.Stores[77].Available = 0
			if n := beats(1); n > sizesInRotation+1 || known.Stores[77].Available != 0 {
				t.Errorf("%d of %d stores in a reply; the full one: %+v", n, stores, known.Stores[77])
			}
			beats(stores / sizesInRotation)
			if !slices.Equal(known.Stores, m.Stores) {
				t.Error("sizes differ after a rotation")
			}
		})
	}
}
