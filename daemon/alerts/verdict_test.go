package alerts_test

import (
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/alerts"
)

// The headline answers whether the files are safe and whether people can work, and what to do
// follows.
func TestHeadline(t *testing.T) {
	down := func(s *alerts.Snapshot, which ...int) {
		for _, i := range which {
			s.Machines[i].State, s.Machines[i].Spared = honeyant.NodeDown, 9*time.Minute
		}
	}
	for _, tc := range []struct {
		name      string
		change    func(*alerts.Snapshot)
		spare     int
		checked   bool
		uncounted bool
		health    string
		want      string
		says      string // anywhere below
	}{
		{name: "at rest", spare: 1, checked: true, health: "ok", want: "All is well. Any one machine can fail, and all files are still there."},
		{name: "nobody to spare", checked: true, health: "ok", want: "Everything works, but no machine can be spared: if one fails, files are unavailable or lost."},
		{name: "not counted yet", uncounted: true, health: "ok", want: "All is well. The copies are still being counted, so it is not known yet whether a machine can be spared."},
		{name: "one of three is down", checked: true, health: "degraded", change: func(s *alerts.Snapshot) { down(s, 2) },
			want: "n3 (eve) is down. All files are there, and you can go on working.", says: "If it is not back in 9 min, new copies are made"},
		{name: "one of three has just gone", health: "degraded", change: func(s *alerts.Snapshot) { down(s, 2) },
			want: "n3 (eve) is down. You can go on working. The colony is checking that every file has a copy on the other machines.", says: "Start the machine"},
		{name: "two machines are down, and a leader is left", checked: true, health: "degraded", change: func(s *alerts.Snapshot) { down(s, 1, 2) },
			want: "n2 (bob) and n3 (eve) are down. All files are there, and you can go on working."},
		{name: "files are out of reach", checked: true, health: "critical", change: func(s *alerts.Snapshot) { down(s, 1, 2); s.Chunks.Lost = 7 },
			want: "n2 (bob) and n3 (eve) are down. Some files cannot be read now; all others can be used.", says: "Start n2 (bob), n3 (eve)"},
		{name: "files are damaged", checked: true, health: "critical", change: func(s *alerts.Snapshot) { s.Chunks.Lost = 7 },
			want: "Some files cannot be read now; all others can be used.", says: "honeyant fsck"},
		{name: "money is no matter of health", spare: 1, checked: true, health: "ok", change: func(s *alerts.Snapshot) { s.Machines[0].Habits.Stolen = 0.6 },
			want: "All is well. Any one machine can fail, and all files are still there.", says: "throttled"},
		{name: "no leader", health: "critical", change: func(s *alerts.Snapshot) {
			s.Outage = &alerts.Outage{Silent: []string{"n2 (bob)", "n3 (eve)"}, Keepers: []string{"n2 (bob)", "n3 (eve)"}, Missed: 1, Heirs: []string{"n1 (ada)"}, Since: s.Now.Add(-time.Minute)}
		}, want: "n2 (bob) and n3 (eve) do not answer since 11:59:00. No file can be opened or changed now. What was stored is kept on the disks.",
			says: "as soon as 1 of n2 (bob) and n3 (eve) is back. Start n2 (bob) or n3 (eve)"},
		{name: "a leader is being chosen", health: "critical", change: func(s *alerts.Snapshot) { s.Outage = &alerts.Outage{} },
			want: "The colony has no leader at the moment. No file can be opened or changed now. What was stored is kept on the disks.", says: "within seconds"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := colony()
			if tc.change != nil {
				tc.change(s)
			}
			v := alerts.Sum(alerts.Judge(s, &alerts.Settings{}, nil), alerts.Spare{Machines: tc.spare, Counted: !tc.uncounted, Checked: tc.checked})
			if v.Health != tc.health || v.Headline != tc.want {
				t.Errorf("%s: %s\nwant %s: %s", v.Health, v.Headline, tc.health, tc.want)
			}
			var all []string
			for i := range v.Findings {
				all = append(all, v.Findings[i].Text())
			}
			if text := strings.Join(all, "\n"); !strings.Contains(text, tc.says) {
				t.Errorf("%q is not in\n%s", tc.says, text)
			}
		})
	}
}

func TestLostWritesHideNoOutage(t *testing.T) {
	for effect, want := range map[alerts.Effect]string{alerts.Stopped: "No file can be opened", alerts.Unreadable: "Some files cannot be read"} {
		v := alerts.Sum([]alerts.Finding{{Effect: effect}, {Effect: alerts.Lost, Title: "Writes are lost."}}, alerts.Spare{})
		if !strings.HasPrefix(v.Headline, "Writes are lost. "+want) {
			t.Errorf("%s: %s", effect, v.Headline)
		}
	}
}
