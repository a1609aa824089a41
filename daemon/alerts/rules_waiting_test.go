package alerts_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/daemon/alerts"
)

func TestWaitingFilesAreNamed(t *testing.T) {
	s := &alerts.Snapshot{}
	for n := range 7 {
		s.Waiting = append(s.Waiting, alerts.WaitingFile{Path: fmt.Sprintf("/db\x1b%d", n), Reason: "no store has room for it", Full: true})
	}
	v := alerts.Sum(alerts.Judge(s, &alerts.Settings{}, nil), alerts.Spare{Machines: 1, Counted: true, Checked: true})
	text := v.Findings[0].Text()
	for _, want := range []string{"/db", "4 and 2 more", "Delete other files", "--give-up PATH"} {
		if !strings.Contains(text, want) || strings.Contains(text, "\x1b") {
			t.Errorf("%q, want %q", text, want)
		}
	}
	if v.Health != "critical" || strings.Contains(v.Headline, "All is well") {
		t.Errorf("%s: %s", v.Health, v.Headline)
	}
}
