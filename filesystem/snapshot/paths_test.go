package snapshot_test

import (
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/filesystem/snapshot"
)

func TestOddNames(t *testing.T) {
	run(t, func(t *testing.T, r *rig) {
		for _, name := range []string{"men\xfc", strings.Repeat("€", 85), "x" + strings.Repeat(".", 254)} {
			save(t, r.a, name, pattern(100, 1))
			r.ok(r.keeper.SetSchedule(t.Context(), snapshot.Schedule{Path: name, Every: "daily", Keep: "1"}))
			r.pass(0)
			for _, replace := range []bool{false, true} {
				got, err := r.restore(snapshot.Wanted{Path: name, Before: r.now().Add(time.Hour), Replace: replace})
				if err != nil || got.Error != "" || len(load(t, r.b, got.Path[1:])) != 100 {
					t.Fatalf("%q: %+v, %v", name, got, err)
				}
				r.ok(snapshot.CheckName(got.Snapshot))
			}
			r.ok(r.keeper.RemoveSchedule(t.Context(), name, ""))
		}
	})
}
