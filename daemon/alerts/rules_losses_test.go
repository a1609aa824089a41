package alerts_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/meta/record"
)

func judgeLoss(kind record.LossKind, count uint64, age time.Duration) alerts.Verdict {
	s := colony()
	s.Losses = []alerts.Recorded{{Kind: kind, Count: count, Last: s.Now.Add(-age), Newest: "/a", Detail: "why"}}
	return alerts.Sum(alerts.Judge(s, &alerts.Settings{}, nil), alerts.Spare{Machines: 1, Counted: true, Checked: true})
}

func TestNoLossIsAllWellAndOnlyFreshWritesAreCritical(t *testing.T) {
	for kind := record.LossWrite; kind.Known(); kind++ {
		for _, age := range []time.Duration{time.Hour, 25 * time.Hour, 1000 * 24 * time.Hour} {
			want := "ok"
			if age == time.Hour && (kind == record.LossWrite || kind == record.LossLog) {
				want = "critical"
			}
			v := judgeLoss(kind, 1, age)
			if v.Health != want || len(v.Findings) != 1 || v.Findings[0].Shown || !strings.HasPrefix(v.Headline, v.Findings[0].Title) ||
				strings.Contains(v.Headline, "All is well") || strings.Contains(v.Headline, "all files") {
				t.Errorf("%v after %v: %+v", kind, age, v)
			}
		}
	}
}

func TestFurtherLossesAreToldAgainExceptThoseOfTheTrash(t *testing.T) {
	stage := func(kind record.LossKind, count uint64, age time.Duration) int {
		return judgeLoss(kind, count, age).Findings[0].Stage
	}
	const week = 7 * 24 * time.Hour
	if was := stage(record.LossWrite, 4, week); stage(record.LossWrite, 5, week) != was || stage(record.LossWrite, 8, week) <= was || stage(record.LossWrite, 5, 0) <= was {
		t.Error("lost writes are told again when they double, and on another day")
	}
	if stage(record.LossTrash, 1e6, 0) != stage(record.LossTrash, 1, week) {
		t.Error("a trash under pressure is told again")
	}
	if !slices.Contains(alerts.Judge(colony(), &alerts.Settings{}, []string{"loss/write"}), alerts.Finding{Key: "loss/write", Drop: true}) {
		t.Error("the alert outlasts its acknowledgement")
	}
}

func TestALossWithoutATimeIsNotDatedTo1970(t *testing.T) {
	s := colony()
	s.Losses = []alerts.Recorded{{Kind: record.LossStore, Count: 1, Last: honeyant.Time{}.Std(), Detail: "why"}}
	found := alerts.Judge(s, &alerts.Settings{}, nil)
	if len(found) != 1 || found[0].Cause != "Losses on record: 1. The last was: why." {
		t.Errorf("%+v", found)
	}
}
