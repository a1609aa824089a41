package alerts_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
)

type bareLeader struct{ *metatest.Bare }

func (l bareLeader) Do(_ context.Context, op meta.Op) (meta.Reply, error) { return l.Bare.Do(op) }

// `alerts set` ends with a report, and must not fail after it has made its change.
func TestReportWaitsForTheFirstCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := alerts.NewWatcher(alerts.Options{Meta: bareLeader{metatest.NewBare(t, nil)}, Log: slog.New(slog.DiscardHandler),
			Look: func(context.Context) (*alerts.Snapshot, error) {
				<-time.After(time.Second)
				return &alerts.Snapshot{Now: time.Now()}, nil
			}})
		if _, err := w.Report(t.Context()); !errors.Is(err, honeyant.Unavailable) {
			t.Errorf("without a check: %v", err)
		}
		began, checked := time.Now(), make(chan error, 1)
		go func() { _, err := w.Job().Run(t.Context(), nil); checked <- err }()
		_, err := w.Report(t.Context())
		if err = errors.Join(err, <-checked); err != nil || time.Since(began) != time.Second {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}
