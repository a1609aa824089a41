package alerts_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/alerts"
)

func TestWarningAtFourFifthsOfAMachinesLimit(t *testing.T) {
	for facts, want := range map[alerts.Facts][]string{
		{OpenFiles: 1_039_999, Chunks: 19_999_999}: nil,
		{OpenFiles: 1_040_000}:                     {"n1 has 1040000 of at most 1300000 open files."},
		{Chunks: 20_000_000}:                       {"n1 has 20000000 of at most 25000000 chunks in one store."},
	} {
		var got []string
		s := &alerts.Snapshot{Machines: []alerts.Machine{{ID: 1, Name: "n1", State: honeyant.NodeUp, Facts: &facts}}}
		for _, f := range alerts.Judge(s, &alerts.Settings{}, nil) {
			if strings.HasPrefix(f.Key, "limit/") && f.Level == alerts.Warning {
				got = append(got, f.Title)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
