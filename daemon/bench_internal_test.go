package daemon

import (
	"slices"
	"testing"
)

func TestMachinesThatCannotBeMeasuredAreNamed(t *testing.T) {
	known := always(colonyOf("", "d", "r", ""))
	ms := &measurer{self: 1, net: answeringAt{}, known: known}
	var skipped []string
	err := ms.benchColony(t.Context(), BenchRequest{AllNodes: true}, func(line BenchLine) {
		if line.Skip != nil {
			skipped = append(skipped, line.Skip.Name)
		}
	})
	if err != nil || !slices.Equal(skipped, []string{"n1", "n2", "n4"}) {
		t.Errorf("skipped %v, %v", skipped, err)
	}
	var kept Kept
	(&archive{self: 1, name: "n1", net: answeringAt{}, known: known}).spread(t.Context(), &kept)
	if !slices.Equal(kept.Nodes, []string{"n1"}) || len(kept.Missed) != 2 || kept.Missed[0] != "n2: it is down" {
		t.Errorf("got %+v", kept)
	}
}
