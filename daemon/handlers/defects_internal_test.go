package handlers

import (
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/internal/worker"
)

func TestDefectsAreNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader := relayOf(1, 1, nil)
		leader.defects = worker.NewDefects(slog.New(slog.DiscardHandler))
		leader.methods["who"] = func(context.Context, json.RawMessage) (any, error) { panic("a bug") }
		wantError(t, relayOf(2, 1, leader).ask(t.Context(), "who", nil, nil), honeyant.Internal, "a bug")

		var jobs worker.Group
		defer jobs.Close()
		for name, step := range map[string]func() error{
			"panics": func() error { panic("a bug") },
			"stuck":  func() error { return honeyant.NameTooLong },
			"waits":  func() error { return honeyant.Unavailable },
		} {
			run := func(context.Context, *worker.Pace) (bool, error) { return false, step() }
			if err := jobs.Start(worker.WithDefects(t.Context(), leader.defects), worker.Job{Name: name, Run: run}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Minute)
		var named []string
		for _, f := range alerts.Judge(&alerts.Snapshot{Defects: defectsOf(leader.defects, jobs.List())}, &alerts.Settings{}, nil) {
			if work, ok := strings.CutPrefix(f.Title, "The leader had an error in "); ok {
				named = append(named, work)
			}
		}
		slices.Sort(named)
		if !slices.Equal(named, []string{"the command who.", "the job panics.", "the job stuck."}) {
			t.Errorf("named: %q", named)
		}
	})
}
