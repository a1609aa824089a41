package alerts_test

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/alerts"
)

func TestAdviceFitsTheCause(t *testing.T) {
	for name, c := range map[string]struct {
		change      func(*alerts.Snapshot)
		says, never string
	}{
		"copies are stuck, and all are up": {func(s *alerts.Snapshot) {
			s.Chunks = alerts.Chunks{Known: true, Short: 1, Pending: 1, Stuck: "dial n2\ndial n3"}
		}, "dial n2; dial n3. Check with honeyant doctor", "that are down"},
		"one is down, one is locked": {func(s *alerts.Snapshot) {
			s.Machines[1].State, s.Machines[2].State, s.Machines[2].Locked, s.Chunks.Lost = honeyant.NodeDown, honeyant.NodeOut, true, 1
		}, "n2 (bob) is down. n3 (eve) waits for its key. Some files cannot be read", "Start n2 (bob), n3"},
		"the key alone does not end the outage": {func(s *alerts.Snapshot) {
			both := []string{"n2", "n3"}
			s.Outage = &alerts.Outage{Silent: both, Keepers: both, Locked: both[:1], Missed: 2}
		}, "USER@HOST... Start n2 and n3", "n2 and n3 do not"},
		"a bucket lacks data of its past": {func(s *alerts.Snapshot) {
			s.Far = []alerts.Far{{Kind: "bucket", Name: "cold", Restorable: true, Damaged: 1}}
		}, "remove the marker and run honeyant fsck", "emptied"},
		"a machine is down": {func(s *alerts.Snapshot) { s.Machines[1].State = honeyant.NodeDown }, "honeyant up --replace n2 ", "far copies"},
		"a far machine is down": {func(s *alerts.Snapshot) {
			s.Machines[1].State, s.Machines[1].Far = honeyant.NodeDown, true
		}, "honeyant node remove n2", "--replace"},
		"held at level 8":   {func(s *alerts.Snapshot) { s.HeldLevel = 8 }, "upgrade --finish", "degraded"},
		"held after a stop": {func(s *alerts.Snapshot) { s.HeldLevel = 8 }, "that went one by one", "Each machine"},
		"a laptop with a full disk and a missing mount": {func(s *alerts.Snapshot) {
			m := &s.Machines[2]
			m.Laptop, m.Stores, m.Habits.Disk = true, nil, filled(99, 0, 0)
			m.Facts.AddMissingMount(alerts.MissingMount{Path: "/mnt"})
		}, "/mnt is not mounted on n3", "full"},
	} {
		s := colony()
		c.change(s)
		v := alerts.Sum(alerts.Judge(s, &alerts.Settings{}, nil), alerts.Spare{})
		text := v.Health + " " + v.Headline
		for i := range v.Findings {
			text += " " + v.Findings[i].Text()
		}
		if !strings.Contains(text, c.says) || strings.Contains(text, c.never) {
			t.Errorf("%s: %s", name, text)
		}
	}
}
