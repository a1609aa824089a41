package status

import (
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
)

func TestStatusShowsTheLongestSilence(t *testing.T) {
	longest := &api.SilenceStatus{Node: "n2", Name: "web", Seconds: 6.2, Ended: time.Now().Add(-3 * time.Hour)}
	var out strings.Builder
	Colony(&out, &api.Status{Patience: &api.PatienceStatus{Seconds: 10, Longest: longest}})
	if !strings.Contains(out.String(), "silence the week's longest was 6.2s, of n2 (web), 3 hours ago; patience 10s\n") {
		t.Error(out.String())
	}
}

func TestDrillInStatus(t *testing.T) {
	at := time.Date(2026, 12, 30, 12, 0, 0, 0, time.Local)
	for state, want := range map[string]string{
		api.VerifyOK:        "passed on 30 December 2026, the next on 29 January 2027",
		api.VerifyFailed:    "FAILED on 30 December 2026",
		api.VerifyUnchecked: "not complete on 30 December 2026",
	} {
		if got := drillText(&api.DrillStatus{State: state, At: at, Next: at.AddDate(0, 0, 30)}); !strings.HasPrefix(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
