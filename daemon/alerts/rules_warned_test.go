package alerts_test

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/daemon/alerts"
)

func TestWarnedProcessesAreNamed(t *testing.T) {
	s := colony()
	s.Machines[1].Facts.Warned = &[]alerts.WarnedProcess{
		{PID: 41, Command: "app\x1b", Unit: "app.service"},
		{PID: 42, Command: "touch", Failed: true},
	}
	found := alerts.Judge(s, &alerts.Settings{}, nil)
	here := alerts.Here{Machine: s.Machines[1]}
	for _, text := range []string{verdictText(found), verdictText(here.Judge(found))} {
		for _, want := range []string{"n2 (bob)", "Process 41", "of app.service will get", "Process 42 (touch) got"} {
			if strings.Count(text, want) != 1 || strings.Contains(text, "\x1b") {
				t.Errorf("want %q once, and no escape, in %q", want, text)
			}
		}
	}
	s.Machines[1].Latest = new(alerts.Facts)
	text := verdictText(alerts.Judge(s, &alerts.Settings{}, nil))
	if strings.Contains(text, "Process") {
		t.Errorf("after the list has emptied: %q", text)
	}
}
