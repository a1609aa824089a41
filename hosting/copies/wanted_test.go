package copies

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
)

func TestAReleaseIsAdmittedOnlyWithoutItsMark(t *testing.T) {
	store := registrytest.New()
	r := &Registry{Get: store.Get, List: store.List, Version: func(ctx context.Context, key string) (uint64, error) {
		e, err := store.Get(ctx, key)
		return e.Version, err
	}}
	first, second, migration := release(1, 2), release(2, 2), release(3, 2)
	migration.Paused = true
	marked := func(state spec.ChangeState) spec.Change {
		return spec.Change{App: "shop", Release: 2, State: state, Unvisited: true, Beside: first}
	}
	const service, change = "services/apps/shop", spec.ChangePrefix + "x"
	for i, step := range []struct {
		key   string
		value any
		want  Wanted
	}{
		{service, spec.Service{Release: first}, Wanted{first, first}},
		{change, marked(spec.Storing), Wanted{first, first}},
		{service, spec.Service{Release: second}, Wanted{second, first}},
		{change, marked(spec.TakenBack), Wanted{second, first}}, // the definition was read just before
		{change, spec.Change{App: "shop", Release: 2, State: spec.Trying, Beside: first}, Wanted{second, second}},
		{service, spec.Service{Release: migration}, Wanted{}},
	} {
		text, _ := json.Marshal(step.value)
		if err := store.Put(t.Context(), step.key, text); err != nil {
			t.Fatal(err)
		}
		if got, err := r.Wanted(t.Context(), "shop"); got != step.want || err != nil {
			t.Errorf("step %d: %+v, %v; want %+v", i, got, err, step.want)
		}
	}
}
