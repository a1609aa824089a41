package alerts

import (
	"context"
	"encoding/json"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
)

type bareLeader struct{ bare *metatest.Bare }

func (l bareLeader) Do(_ context.Context, op meta.Op) (meta.Reply, error) { return l.bare.Do(op) }

// The facts are a machine's own word, and that machine may be a client.
func TestOneMachinesFactsStopNoAlert(t *testing.T) {
	for name, test := range map[string]struct {
		facts string
		saved bool
	}{
		"a long text":      {`{"lost_writes": {"count": 1, "reason": "` + strings.Repeat("x", limit.MaxSetting) + `"}}`, true},
		"an odd time zone": {`{"booted": "2027-01-01T00:00:00+24:00"}`, false},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, leader := t.Context(), bareLeader{metatest.NewBare(t, nil)}
			facts := new(Facts)
			if err := json.Unmarshal([]byte(test.facts), facts); err != nil {
				t.Fatal(err)
			}
			look := func(context.Context) (*Snapshot, error) {
				return &Snapshot{Now: time.Now(), Machines: []Machine{{ID: 1, State: honeyant.NodeUp, Facts: facts}}}, nil
			}
			if err := AddRemoval(ctx, leader, "n2 snapshot.rm", "n2 removed a snapshot"); err != nil {
				t.Fatal(err)
			}
			var log strings.Builder
			w := NewWatcher(Options{Meta: leader, Look: look, Log: slog.New(slog.NewTextHandler(&log, nil))})
			if err := w.step(ctx); err != nil {
				t.Fatal(err)
			}
			if !strings.Contains(log.String(), "n2 removed a snapshot") {
				t.Errorf("the log has %.1000q", log.String())
			}
			state, err := meta.Do(ctx, leader, &meta.GetSetting{Name: settingState})
			if err != nil || test.saved && !strings.Contains(string(state.Value), "lost/n1") {
				t.Errorf("the alert was not saved: %v", err)
			}
		})
	}
}

func TestAMissingMountIsLookedAtAgainAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		facts := new(Facts)
		facts.AddMissingMount(MissingMount{Path: "/srv/colony", Reason: "it is being mounted"})
		look := func(context.Context) (*Snapshot, error) {
			return &Snapshot{Now: time.Now(), Machines: []Machine{{ID: 1, State: honeyant.NodeUp, Facts: facts}}}, nil
		}
		job := NewWatcher(Options{Meta: bareLeader{metatest.NewBare(t, nil)}, Look: look, Log: slog.New(slog.DiscardHandler)}).Job()
		for _, missing := range []bool{true, false} {
			more, err := job.Run(t.Context(), nil)
			if more != missing || err != nil {
				t.Errorf("missing: %v; more: %v, %v", missing, more, err)
			}
			facts = new(Facts)
		}
	})
}
