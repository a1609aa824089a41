package alerts_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/internal/host/diskspace"
	"github.com/honeyant/honeyant/meta/record"
)

func TestInodesAreToldLikeBytes(t *testing.T) {
	for free, want := range map[int64]int{500: 0, 90: 2, 0: 3} {
		s := colony()
		s.Machines[0].Facts = &alerts.Facts{Inodes: diskspace.Count{Path: "/data", Total: 1000, Free: free}}
		stage := 0
		for _, f := range alerts.Judge(s, &alerts.Settings{}, nil) {
			if strings.HasPrefix(f.Key, "inodes/") && strings.Contains(f.Cause, "/data") {
				stage = f.Stage
			}
		}
		if stage != want {
			t.Errorf("with %d free: stage %d, want %d", free, stage, want)
		}
	}
}

func TestTheAlertAboutDamageEndsWithItsStore(t *testing.T) {
	if !slices.Contains(alerts.Judge(colony(), &alerts.Settings{}, []string{"damage/s99"}), alerts.Finding{Key: "damage/s99", Drop: true}) {
		t.Error("a removed store would be called cleared by a scrub")
	}
}

func TestALossGetsOnlyWordsThatFitItsCause(t *testing.T) {
	for _, try := range []struct {
		loss      alerts.Recorded
		says, not string
	}{
		{alerts.Recorded{Kind: record.LossTrash, Detail: record.EarlyStores.Cause()}, "add space", "snapshot"},
		{alerts.Recorded{Kind: record.LossTrash, Detail: record.EarlyUnfit.Cause()}, "could not be kept", "add space"},
		{alerts.Recorded{Kind: record.LossWrite, LeftOut: true}, "were left out", "is lost"},
	} {
		s := colony()
		try.loss.Count, try.loss.Last = 1, s.Now.Add(-time.Minute)
		s.Losses = []alerts.Recorded{try.loss}
		v := alerts.Sum(alerts.Judge(s, &alerts.Settings{}, nil), alerts.Spare{})
		if text := v.Findings[0].Text(); !strings.Contains(text, try.says) || strings.Contains(text, try.not) {
			t.Error(text)
		}
	}
}
