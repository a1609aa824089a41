package node

import (
	"maps"
	"slices"
	"testing"

	"github.com/honeyant/honeyant/admin"
)

func TestDaysOfThoseThatAnswer(t *testing.T) {
	dl := &dayLog{self: 1, known: always(colonyOf("", "", "", "d", "r")), control: calling{2: new(dayLog).serve, 3: olderProgram, 5: new(dayLog).serve}}
	all, err := dl.days(t.Context(), admin.None{})
	if got := slices.Sorted(maps.Keys(all)); err != nil || !slices.Equal(got, []string{"n1", "n2"}) {
		t.Errorf("got %v, %v", got, err)
	}
}
