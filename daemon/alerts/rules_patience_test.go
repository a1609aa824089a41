package alerts_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/alerts"
)

func TestACallDeadlineThatPatienceUsesUp(t *testing.T) {
	for deadline, want := range map[time.Duration]bool{0: false, 19 * time.Second: true, 20 * time.Second: false} {
		s := &alerts.Snapshot{Patience: alerts.Patience{Wait: 10 * time.Second}}
		s.Machines = []alerts.Machine{{ID: 1, State: honeyant.NodeUp, Facts: &alerts.Facts{CallDeadline: deadline}}}
		warned := slices.ContainsFunc(alerts.Judge(s, &alerts.Settings{}, nil), func(f alerts.Finding) bool {
			return f.Key == "deadline/n1" && strings.Contains(f.Do, "at least 20s")
		})
		if warned != want {
			t.Errorf("a call_deadline of %v: warned %v", deadline, warned)
		}
	}
}
