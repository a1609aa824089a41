package doctor

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
)

func TestUnfitMachinesAreNamed(t *testing.T) {
	s := api.Status{Self: "n1", Nodes: []api.NodeStatus{
		{ID: "n1", Fault: "disk-full", Reason: "Delete files."},
		{ID: "n2", Fitness: "doubt", Reason: "It has just started."},
		{ID: "n3", Name: "web", Fault: "unreachable", Reason: "Open that port."},
	}}
	found := checkMachines(&s)
	if len(found) != 2 || found[0].Level != Bad || found[1].Level != Note || !strings.Contains(found[1].Text, "n3 (web) is unfit. Open that port.") {
		t.Errorf("%+v", found)
	}
}
