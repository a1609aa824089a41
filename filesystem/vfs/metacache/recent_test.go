package metacache

import (
	"testing"

	"github.com/honeyant/honeyant"
)

func TestRecentChangesRuleOutOnlyWhatTheyHaveSeen(t *testing.T) {
	var r recentChanges
	expect := func(ino honeyant.Ino, since uint64, want bool) {
		t.Helper()
		if got := r.rulesOut(ino, since); got != want {
			t.Errorf("a change of inode %d after generation %d is ruled out: %v", ino, since, got)
		}
	}
	r.note([]honeyant.Ino{7}, 1, false)
	r.note([]honeyant.Ino{8}, 2, true)
	expect(7, 0, false)
	expect(7, 1, true)
	expect(8, 1, false)
	expect(8, 2, true)

	r.note(make([]honeyant.Ino, maxRecent), 3, true)
	expect(8, 1, false)
	expect(9, 2, false)
	expect(9, 3, true)
}
