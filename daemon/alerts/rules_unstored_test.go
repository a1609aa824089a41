package alerts_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/alerts"
)

func verdictText(found []alerts.Finding) string {
	v := alerts.Sum(found, alerts.Spare{Machines: 1, Counted: true, Checked: true})
	text := v.Health + ": " + v.Headline
	for i := range v.Findings {
		text += " " + v.Findings[i].Text()
	}
	return text
}

func unstored(stalled bool) *alerts.Unstored {
	u := &alerts.Unstored{Files: 40, Bytes: 800 << 10, Stalled: stalled}
	for n := range 20 {
		u.Oldest = append(u.Oldest, alerts.UnstoredFile{Path: fmt.Sprintf("/strict/\x1b%d", n), Reason: "s3 is away"})
	}
	return u
}

func TestWhatWaitsIsNamedWithItsReason(t *testing.T) {
	for name, c := range map[string]struct {
		change      func(*alerts.Snapshot)
		says, never []string
	}{
		"stalled files": {func(s *alerts.Snapshot) { s.Machines[1].Facts.Unstored = unstored(true) },
			[]string{"critical", "40 files wait on n2 (bob)", "/strict/", "4 and 35 more wait: s3 is away", "Do not stop"}, []string{"\x1b"}},
		"slow files": {func(s *alerts.Snapshot) { s.Machines[1].Latest = &alerts.Facts{Unstored: unstored(false)} },
			[]string{"degraded", "only in its memory"}, []string{"All is well"}},
		"a laptop's": {func(s *alerts.Snapshot) { s.Machines[2].Laptop, s.Machines[2].Facts.Unstored = true, unstored(true) },
			[]string{"wait on n3"}, nil},
		"stored since the last look": {func(s *alerts.Snapshot) {
			s.Machines[1].Facts.Unstored, s.Machines[1].Latest = unstored(true), new(alerts.Facts)
		}, []string{"All is well"}, []string{"wait"}},
		"a tree lacks a machine": {func(s *alerts.Snapshot) {
			s.Trees = []alerts.Tree{{Path: "/strict", Files: "the files in /strict", Full: true, Open: 2, Needed: 3}}
		}, []string{"Too few machines can store the files in /strict", "needs 3 machines, and 2 take"}, []string{"full", "no room", "Delete"}},
		"a tree lacks room": {func(s *alerts.Snapshot) {
			s.Trees = []alerts.Tree{{Path: "/strict", Files: "the files in /strict", Full: true, Open: 3, Needed: 3}}
		}, []string{"are full"}, []string{"Too few"}},
		"the root lacks a machine": {func(s *alerts.Snapshot) {
			s.Room = alerts.FreeSpace{Known: true, Capacity: 1 << 30, Open: 2, Needed: 3}
		},
			[]string{"Too few machines"}, []string{"full", "Delete"}},
		"a mapped file": {func(s *alerts.Snapshot) {
			s.Mapped = []alerts.MappedFile{{Path: "/db/lock.mdb", Machines: []honeyant.NodeID{2, 3}}}
		}, []string{"degraded", "n2 (bob) and n3 (eve) have written /db/lock.mdb"}, nil},
	} {
		s := colony()
		c.change(s)
		text := verdictText(alerts.Judge(s, &alerts.Settings{}, nil))
		for _, want := range c.says {
			if !strings.Contains(text, want) {
				t.Errorf("%s: no %q in %q", name, want, text)
			}
		}
		for _, wrong := range c.never {
			if strings.Contains(text, wrong) {
				t.Errorf("%s: %q in %q", name, wrong, text)
			}
		}
	}
}

// An older leader, or none, tells nothing of them.
func TestMachineNamesItsOwnUnstoredFiles(t *testing.T) {
	here := alerts.Here{Machine: alerts.Machine{ID: 2, State: honeyant.NodeUp, Facts: &alerts.Facts{Unstored: unstored(true)}}}
	alone := here.Judge(nil)
	if again := here.Judge(alone); len(again) != 1 || !strings.Contains(verdictText(again), "40 files wait") {
		t.Errorf("%+v", again)
	}
}

func TestMappedAlertStandsWhileFactsAreMissing(t *testing.T) {
	const key = "files/mapped"
	for name, c := range map[string]struct {
		change func(*alerts.Machine)
		kept   bool
	}{
		"all have told":    {func(*alerts.Machine) {}, false},
		"one has not":      {func(m *alerts.Machine) { m.Facts = nil }, true},
		"one is just down": {func(m *alerts.Machine) { m.Facts, m.State, m.Spared = nil, honeyant.NodeDown, time.Minute }, true},
		"one stays away":   {func(m *alerts.Machine) { m.Facts, m.State = nil, honeyant.NodeDown }, false},
	} {
		s := colony()
		c.change(&s.Machines[1])
		found := alerts.Judge(s, &alerts.Settings{}, []string{key})
		if kept := slices.ContainsFunc(found, func(f alerts.Finding) bool { return f.Key == key && f.Keep }); kept != c.kept {
			t.Errorf("%s: %+v", name, found)
		}
	}
}
