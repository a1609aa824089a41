package maintenance_test

import (
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
)

// J12: the only copy of a chunk is one that the metadata does not list. No quarantine deletes it,
// also while it cannot be read back.
func TestUnlistedLastCopyIsAdopted(t *testing.T) {
	run(t, 3, func(r *rig) {
		id := r.write(1, 2)
		r.stores.mu.Lock()
		delete(r.stores.held[1], id)
		delete(r.stores.held[2], id)
		r.stores.mu.Unlock()
		r.stores.put(3, id)
		r.stores.setHook(func(op string, s honeyant.StoreID, _ honeyant.ChunkID) error {
			if op == "verify" && s == 3 {
				return honeyant.Unavailable
			}
			return nil
		})
		r.o.Quarantine, r.o.InventoryEvery = time.Minute, time.Minute
		r.start()
		<-time.After(10 * time.Minute)
		if !r.stores.has(3, id) || len(r.on(id)) > 0 {
			t.Fatalf("%+v, %+v", r.chunk(id), r.jobs.State().Inventory)
		}
		r.stores.setHook(nil)
		r.eventually("two copies", 10*time.Minute, func() bool { return len(r.on(id)) == 2 })
		if !slices.Contains(r.on(id), 3) {
			t.Errorf("on %v", r.on(id))
		}
	})
}
