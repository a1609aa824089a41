package agent

import (
	"context"
	"log/slog"
	"testing"
	"testing/fstest"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
)

func TestWhatAnOlderRunnersCommandHasSavedIsFound(t *testing.T) {
	stored := time.Unix(1000, 0)
	later := &fstest.MapFile{Data: []byte("7"), ModTime: stored.Add(time.Second)}
	home := fstest.MapFS{".bashrc": {}, ".cache/x": later, ".node-red/a": later, ".node-red/b": later, "app.pid": later, "bin/app": {}, "uploads/1/a": later}
	if got := spec.NameItems(savedAtHome(home, "/home/an-app", stored, spec.DataMachine{})); got != "/home/an-app/.node-red, /home/an-app/uploads" {
		t.Error(got)
	}
}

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
			k.mindOlder(t.Context(), []definition{{Service: def}}, "/srv", r)
			if restarts != c.restarts || len(r[0].Doubts) != c.doubts || len(r[0].LocalData) != c.local {
				t.Errorf("%+v: %d restarts, and %+v", c, restarts, r)
			}
		}
	}
}
