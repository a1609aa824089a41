package fleet

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
)

func TestDownSaysThatAFarMachineEndsRecoveryPoints(t *testing.T) {
	nodes := []api.NodeStatus{{ID: "n1", State: "up"}, {ID: "n2", State: "up"}, {ID: "n3", State: "up", Far: true}}
	for self, want := range map[string]bool{"n2": false, "n3": true} {
		h := &host{view: api.Status{Self: self, Leader: "n1", Nodes: nodes}}
		var p parting
		p.addColony(&h.view, []*host{h}, func(api.NodeStatus) bool { return false })
		if strings.Contains(strings.Join(p.costs, "\n"), "recovery points") != want {
			t.Errorf("%s leaves: %q", self, p.costs)
		}
	}
}
