package health

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
)

func TestAnUnreachableMachineIsToldOfNAT(t *testing.T) {
	f := Facts{Node: honeyant.Node{Address: "192.168.1.5:7268", State: honeyant.NodeUp}, Heard: true, Stores: true,
		Links: []Link{{From: 1, Misses: Misses{Count: 2, For: UnreachableAfter}}}}
	if v := Judge(f); v.Fault != Unreachable || !strings.Contains(v.Do, "--advertise nat") {
		t.Errorf("%+v", v)
	}
}
