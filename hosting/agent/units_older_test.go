package agent

import (
	"context"
	"log/slog"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
)

func TestAnOlderRunnerIsRestartedOnlyWhileItStandsBy(t *testing.T) {
	for _, c := range []struct {
		watches, owns, recipe   bool
		restarts, doubts, local int
	}{{watches: true}, {owns: true, local: 1}, {restarts: 1, doubts: 1}, {recipe: true, restarts: 1}, {recipe: true, owns: true}} {
		restarts := 0
		systemd := &Systemd{Systemctl: func(context.Context, ...string) (string, error) {
			restarts++
			return "", nil
		}}
		k := NewUnits(nil, systemd, nil, slog.New(slog.DiscardHandler))
		k.Daemon = func(_ context.Context, _ string, _, result any) error {
			result.(*api.Ownership).Mine = c.owns
			return nil
		}
		def := spec.Service{Path: "/app", Command: []string{"app"}}
		if c.recipe {
			def = spec.Service{Path: "/app", Recipe: "redis"}
		}
		for range 2 {
			r := []spec.ServiceReport{{Path: "/app", Watches: c.watches}}
			k.replaceOutdated(t.Context(), []definition{{Service: def}}, r)
			if restarts != c.restarts || len(r[0].Doubts) != c.doubts || len(r[0].LocalData) != c.local {
				t.Errorf("%+v: %d restarts, and %+v", c, restarts, r)
			}
		}
	}
}
