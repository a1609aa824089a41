package alerts_test

import (
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/daemon/alerts"
)

func TestDrillsThatDoNotPass(t *testing.T) {
	now := time.Date(2026, 5, 9, 0, 0, 0, 0, time.UTC)
	long := now.Add(-72 * time.Hour)
	for _, c := range []struct {
		name     string
		drill    alerts.Drill
		standing []string
		want     string // in the finding; empty: there is none
	}{
		{"passed", alerts.Drill{At: now}, []string{"backup/drill"}, ""},
		{"failed", alerts.Drill{At: now, Tries: 1, Since: now, Failed: []string{"From zone a: lost."}}, nil, "From zone a: lost."},
		{"not checked for a day", alerts.Drill{Tries: 5, Since: now.Add(-24 * time.Hour), Unchecked: []string{"Silent."}}, nil, ""},
		{"not checked for long", alerts.Drill{Tries: 7, Since: long, Unchecked: []string{"Silent."}}, nil, "Silent."},
		{"never finished", alerts.Drill{Tries: 7, Since: long}, nil, "did not finish"},
		{"the colony was off", alerts.Drill{Tries: 1, Since: long}, nil, ""},
		{"mended, but another is silent", alerts.Drill{Tries: 2, Since: now, Unchecked: []string{"Silent."}}, []string{"backup/drill"}, "Silent."},
	} {
		got := ""
		for _, f := range alerts.Judge(&alerts.Snapshot{Now: now, Drill: c.drill}, &alerts.Settings{}, c.standing) {
			if f.Key == "backup/drill" {
				got = f.Text()
			}
		}
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: %q", c.name, got)
		}
	}
}
