package maintenance_test

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/maintenance"
)

// startCatching starts the jobs as a daemon does.
func (r *rig) startCatching() *worker.Defects {
	defects := worker.NewDefects(slog.New(slog.DiscardHandler))
	var err error
	if r.jobs, err = maintenance.Start(worker.WithDefects(r.t.Context(), defects), r.o); err != nil {
		r.t.Fatal(err)
	}
	return defects
}

func (r *rig) vanish(id honeyant.ChunkID, from ...honeyant.StoreID) {
	r.stores.mu.Lock()
	defer r.stores.mu.Unlock()
	for _, store := range from {
		delete(r.stores.held[store], id)
	}
}

func TestTheInventoryGetsPastABadChunk(t *testing.T) {
	run(t, 3, func(r *rig) {
		gone := r.ok(&meta.OpenSession{Node: 1, Name: "gone"}).(*meta.SessionReply).Session
		r.ok(&meta.CloseSession{Session: gone})
		stuck, garbage := honeyant.NewChunkID(1, gone, 1), honeyant.NewChunkID(1, gone, 2)
		bad, good := r.write(1, 2), r.write(1, 2)
		r.vanish(bad, 1, 2)
		r.vanish(good, 1, 2)
		for _, id := range []honeyant.ChunkID{stuck, garbage, bad, good} {
			r.stores.put(3, id)
		}
		r.stores.setHook(func(op string, _ honeyant.StoreID, id honeyant.ChunkID) error {
			if id == stuck || id == bad && op == "verify" {
				panic("a bug")
			}
			return nil
		})
		r.o.Quarantine, r.o.InventoryEvery = time.Minute, time.Minute
		defects := r.startCatching()
		time.Sleep(10 * time.Minute)
		if !slices.Contains(r.on(good), 3) || r.stores.has(3, garbage) {
			t.Error("the other chunks were held up")
		}
		if !r.stores.has(3, bad) {
			t.Error("the last copy of the bad chunk was deleted")
		}
		if state := r.jobs.State().Inventory; len(state.Skipped) != 2 {
			t.Errorf("two stores must not count as compared: %+v", state)
		}
		if !slices.ContainsFunc(defects.Recent(), func(d worker.Defect) bool { return d.Work == "the inventory of chunk "+bad.String() }) {
			t.Errorf("the bad chunk is not named: %v", defects.Recent())
		}
	})
}

func TestAPanicAtOneChunkLeavesTheOthersToHeal(t *testing.T) {
	run(t, 3, func(r *rig) {
		bad, good := r.write(1, 2), r.write(1, 2)
		r.stores.setHook(func(_ string, _ honeyant.StoreID, id honeyant.ChunkID) error {
			if id == bad {
				panic("a bug")
			}
			return nil
		})
		defects := r.startCatching()
		r.set(2, honeyant.NodeOut)
		r.eventually("the good chunk is healed", time.Minute, func() bool { return slices.Contains(r.on(good), 3) })
		r.eventually("the bad chunk is named", time.Minute, func() bool {
			return slices.ContainsFunc(defects.Recent(), func(d worker.Defect) bool { return d.Work == "the repair of chunk "+bad.String() })
		})
		r.stores.setHook(nil)
		r.eventually("it is tried again", time.Hour, func() bool { return slices.Contains(r.on(bad), 3) })
	})
}
