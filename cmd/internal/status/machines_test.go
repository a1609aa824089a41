package status

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
)

func TestOutdatedProgramIsShown(t *testing.T) {
	var out strings.Builder
	Nodes(&out, []api.NodeStatus{{ID: "n1", State: "down", SilentSeconds: 20, Outdated: true}})
	if !strings.Contains(out.String(), "its honeyant is too old") {
		t.Error(out.String())
	}
}

func TestVersionsAreShownWhileTheyDiffer(t *testing.T) {
	nodes := []api.NodeStatus{{ID: "n1", Version: "1.0"}, {ID: "n2"}, {ID: "n3", Version: "1.0"}}
	for last, want := range map[string]bool{"1.0": false, "2.0": true} {
		nodes[2].Version = last
		var out strings.Builder
		Nodes(&out, nodes)
		if got := strings.Contains(out.String(), "version") && strings.Contains(out.String(), "not known"); got != want {
			t.Errorf("with %s beside 1.0:\n%s", last, out.String())
		}
	}
}

func TestPathsNameTheirMachines(t *testing.T) {
	var out strings.Builder
	Paths(&out, &api.Status{
		Nodes: []api.NodeStatus{{ID: "n1", Name: "hub"}, {ID: "n2", Name: "attic"}, {ID: "n3", Name: "n3"}},
		Paths: []api.PathStatus{{From: "n2", To: "n3", Kind: "relay", Via: []string{"n1"}}},
	})
	if !strings.Contains(out.String(), "n2 (attic) and n3: relayed by n1 (hub)") {
		t.Error(out.String())
	}
}
