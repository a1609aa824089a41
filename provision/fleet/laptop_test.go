package fleet

import (
	"testing"

	"github.com/honeyant/honeyant/api"
)

func TestUpgradeDoesNotWaitForALaptop(t *testing.T) {
	up := api.NodeStatus{State: "up", LastHeartbeatOK: true, CapacityBytes: 1}
	for absent, waits := range map[api.NodeStatus]bool{
		{State: "out", Role: "none", Zone: "laptop"}:                   false,
		{State: "out", Role: "none"}:                                   true,
		{State: "out", Role: "voter", Zone: "laptop"}:                  true,
		{State: "out", Role: "none", Zone: "laptop", CapacityBytes: 1}: true,
	} {
		// Two machines can spare none, and are upgraded nevertheless.
		if err := lacks(&api.Status{Leader: "n1", Nodes: []api.NodeStatus{up, up, absent}}); (err != nil) != waits {
			t.Errorf("%+v: %v", absent, err)
		}
	}
}
