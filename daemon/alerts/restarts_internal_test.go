package alerts

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/metatest"
)

func TestAShortPowerLossLeavesEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader := bareLeader{metatest.NewBare(t, nil)}
		facts := &Facts{Booted: time.Now().Add(-day), Busy: time.Hour}
		look := func(context.Context) (*Snapshot, error) {
			return &Snapshot{Now: time.Now(), Machines: []Machine{
				{ID: 1, State: honeyant.NodeUp, Facts: facts}, {ID: 2, State: honeyant.NodeUp, Facts: facts},
				{ID: 3, State: honeyant.NodeUp, Facts: facts, Laptop: true}}}, nil
		}
		newLeaderRecords := func(want ...string) {
			t.Helper()
			var got []string
			w := NewWatcher(Options{Meta: leader, Look: look, Log: slog.New(slog.DiscardHandler), Told: func(_ context.Context, list []Message) {
				for _, m := range list {
					got = append(got, m.Key)
				}
			}})
			if err := w.step(t.Context()); err != nil || !slices.Equal(got, want) || len(w.state.Told) > 0 {
				t.Fatalf("recorded %q, want %q; sent %v; %v", got, want, w.state.Told, err)
			}
		}
		newLeaderRecords()
		facts = &Facts{Booted: facts.Booted.Add(time.Hour), Busy: facts.Busy} // the clock was set
		newLeaderRecords()
		time.Sleep(3 * time.Minute)
		facts = &Facts{Booted: time.Now(), Busy: time.Second}
		newLeaderRecords("restarted/n1", "restarted/n2")
		newLeaderRecords()
	})
}
