package handlers

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster/health"
)

func TestUnfitVotersAreNoSpare(t *testing.T) {
	for name, c := range map[string]struct {
		found verdicts
		spare int
	}{
		"all fit":                           {nil, 1},
		"a failed disk":                     {verdicts{2: {Fault: health.DiskFailed}}, 0},
		"a full disk still votes":           {verdicts{2: {Fault: health.DiskFull}}, 1},
		"consensus knows better of silence": {verdicts{2: {Fault: health.Silent}}, 1},
	} {
		if got := threeVoters(c.found).spare(t.Context()); got != c.spare {
			t.Errorf("%s: %d spare voters, want %d", name, got, c.spare)
		}
	}
}

func TestMirrorWithoutAllDataIsNamed(t *testing.T) {
	vo := &voters{quorum: fakeQuorum{{Node: 1, Role: honeyant.RoleVoter}, {Node: 2, Role: honeyant.RoleLearner}}}
	m := &honeyant.Map{Nodes: []honeyant.Node{{ID: 1, Name: "web"}, {ID: 2, Name: "db"}}}
	for holds, want := range map[bool]string{
		true:  "n2 (db) has everything that is acknowledged. If n1 (web) dies for good, run on n2 (db):",
		false: "n2 (db) has all names, and not the data",
	} {
		if text, degraded := vo.mirrorText(m, 2, func(honeyant.NodeID) bool { return holds }); degraded || !strings.Contains(text, want) {
			t.Errorf("got %q, %v; want %q", text, degraded, want)
		}
	}
	if _, degraded := (&voters{quorum: fakeQuorum{{Node: 1, Role: honeyant.RoleVoter}}}).mirrorText(m, 2, nil); !degraded {
		t.Error("two machines without a mirror are not degraded")
	}
}
