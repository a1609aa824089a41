package snapshot_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/meta"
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

// olderColony tells the level before feature.SnapshotPaths.
type olderColony struct{ meta.Doer }

func (o olderColony) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	r, err := o.Doer.Do(ctx, op)
	if nodes, ok := r.(*meta.MapReply); ok {
		nodes.Map.FeatureLevel = feature.SnapshotPaths - 1
	}
	return r, err
}

func TestAnOlderColonyStoresNoEscapes(t *testing.T) {
	runAs(t, false, func(t *testing.T, r *rig) {
		const name = "men\xfc"
		r.lead(olderColony{r.c.Leader.Direct()})
		save(t, r.a, name, pattern(100, 1))
		r.create("/", "all")
		_, created := r.keeper.Create(t.Context(), name, "one")
		_, replaced := r.restore(snapshot.Wanted{Path: name, Name: "all", Replace: true})
		scheduled := r.keeper.SetSchedule(t.Context(), snapshot.Schedule{Path: name, Every: "daily", Keep: "1"})
		for _, err := range []error{created, replaced, scheduled} {
			if !errors.Is(err, honeyant.Unsupported) {
				t.Errorf("got %v", err)
			}
		}
		if got, err := r.restore(snapshot.Wanted{Path: name, Name: "all"}); err != nil || got.Error != "" {
			t.Errorf("a restore beside it: %+v, %v", got, err)
		}
	})
}
