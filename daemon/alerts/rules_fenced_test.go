package alerts_test

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/daemon/alerts"
)

func TestFencedProcessesAreNamedWhileTheyLive(t *testing.T) {
	s := colony()
	s.Machines[1].Facts.Fenced = &[]alerts.FencedProcess{
		{Path: "/far"},
		{PID: 41, Command: "app\x1b", Unit: "app.service"},
		{PID: 42, Command: "flock", Path: "/job.lock"},
	}
	text := verdictText(alerts.Judge(s, &alerts.Settings{}, nil))
	for _, want := range []string{
		"degraded", "3 programs on n2 (bob)", "PID namespace", "Process 41", "of app.service has lost a name",
		"Process 42 (flock)", "/job.lock open", "Restart them",
	} {
		if !strings.Contains(text, want) || strings.Contains(text, "\x1b") {
			t.Errorf("want %q and no escape in %q", want, text)
		}
	}
	s.Machines[1].Latest = new(alerts.Facts)
	text = verdictText(alerts.Judge(s, &alerts.Settings{}, nil))
	if !strings.Contains(text, "All is well") {
		t.Errorf("after their end: %q", text)
	}
}
