package lifetime

import (
	"slices"
	"testing"
)

func TestStepsKeepTheirOrder(t *testing.T) {
	chosen, unknown := selected("restore, add,quorom")
	if len(chosen) != 2 || chosen[0].name != "add" || chosen[1].name != "restore" || !slices.Equal(unknown, []string{"quorom"}) {
		t.Errorf("%v, %q", chosen, unknown)
	}
}

func TestALostRowIsFound(t *testing.T) {
	if lost := missing([]int{1, 2, 12}, "1\n12\n13\n"); !slices.Equal(lost, []int{2}) {
		t.Errorf("%v", lost)
	}
}
