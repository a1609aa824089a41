package handlers

import (
	"testing"

	"github.com/honeyant/honeyant/meta/record"
)

func TestOnlyTheGuardOfConflictsIsNoLimit(t *testing.T) {
	guard, chosen := record.Amount{Bytes: 1, Files: 1}, record.Amount{Bytes: 1 << 30}
	for dir, want := range map[string]record.Amount{"/.conflicts": {}, "/.conflicts.1": {}, "/.conflicts/7": guard, "/home": guard} {
		if got := shownLimit(dir, guard); got != want || shownLimit(dir, chosen) != chosen {
			t.Errorf("%s: got %v, want %v", dir, got, want)
		}
	}
}
