package maintenance_test

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/util/defect"
	"github.com/honeyant/honeyant/maintenance"
)

func TestAPanicAtOneChunkLeavesTheOthersToHeal(t *testing.T) {
	run(t, 3, func(r *rig) {
		bad, good := r.write(1, 2), r.write(1, 2)
		r.stores.setHook(func(_ string, _ honeyant.StoreID, id honeyant.ChunkID) error {
			if id == bad {
				panic("a bug")
			}
			return nil
		})
		defects := defect.NewList(slog.New(slog.DiscardHandler))
		var err error
		if r.jobs, err = maintenance.Start(defect.With(r.t.Context(), defects), r.o); err != nil {
			r.t.Fatal(err)
		}
		r.set(2, honeyant.NodeOut)
		r.eventually("the good chunk is healed", time.Minute, func() bool { return slices.Contains(r.on(good), 3) })
		r.eventually("the bad chunk is named", time.Minute, func() bool {
			return slices.ContainsFunc(defects.Recent(), func(d defect.Defect) bool { return d.Work == "the repair of chunk "+bad.String() })
		})
		r.stores.setHook(nil)
		r.eventually("it is tried again", time.Hour, func() bool { return slices.Contains(r.on(bad), 3) })
	})
}
