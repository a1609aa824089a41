package alerts_test

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/alerts"
)

// Programs that do not reach the colony, or have lost something on the way, are critical; what is
// not known stays as it is.
func TestJudgeMounts(t *testing.T) {
	away := []alerts.MissingMount{{Path: "/srv/colony", Reason: "somebody has unmounted it"}}
	for _, tc := range []struct {
		name     string
		change   func(m *alerts.Machine)
		standing []string
		key      string // of what is found
		want     alerts.Finding
	}{
		{name: "all is there", change: func(*alerts.Machine) {}},
		{name: "a mount is missing", change: func(m *alerts.Machine) { m.Facts.Missing = &away }, key: "mount/n2",
			want: alerts.Finding{Level: alerts.Critical, Title: "/srv/colony is not mounted on n2 (bob).", Cause: "/srv/colony: somebody has unmounted it.", Do: "honeyant umount /srv/colony"}},
		{name: "writes are lost", change: func(m *alerts.Machine) {
			m.Facts.Lost = &alerts.Losses{Count: 5, Newest: "/photos/a.jpg", Reason: "no space left"}
		}, key: "lost/n2",
			want: alerts.Finding{Level: alerts.Critical, Stage: 3, Title: "written on n2 (bob) are lost", Cause: "It concerns 5 files, the newest is /photos/a.jpg: no space left.", Do: "honeyant losses"}},
		{name: "not known now", change: func(m *alerts.Machine) { m.Facts = nil }, standing: []string{"mount/n2"}, key: "mount/n2", want: alerts.Finding{Keep: true}},
		{name: "the machine was removed", change: func(m *alerts.Machine) { m.ID = honeyant.NodeID(9) }, standing: []string{"mount/n2"}, key: "mount/n2", want: alerts.Finding{Drop: true}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := colony()
			tc.change(&s.Machines[1])
			found := false
			for _, f := range alerts.Judge(s, &alerts.Settings{}, tc.standing) {
				if !strings.HasPrefix(f.Key, "mount/") && !strings.HasPrefix(f.Key, "lost/") {
					continue
				}
				found = true
				if f.Key != tc.key || f.Level != tc.want.Level || f.Stage != tc.want.Stage || f.Keep != tc.want.Keep || f.Drop != tc.want.Drop ||
					!strings.Contains(f.Title, tc.want.Title) || !strings.Contains(f.Cause, tc.want.Cause) || !strings.Contains(f.Do, tc.want.Do) {
					t.Errorf("found %+v, want %s %+v", f, tc.key, tc.want)
				}
			}
			if found != (tc.key != "") {
				t.Errorf("found anything: %v", found)
			}
		})
	}
}
