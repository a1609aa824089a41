package metacache_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
)

// A lease that is refused again and again is asked for ever more seldom, but every two seconds,
// until it is granted.
func TestPausesGrow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var table metacache.RefusedLeases
		pause := func() time.Duration {
			began := time.Now()
			for !table.Over(1) {
				time.Sleep(time.Millisecond)
			}
			return time.Since(began).Truncate(10 * time.Millisecond)
		}
		for _, want := range []time.Duration{50, 100, 200, 400, 800, 1600, 2000, 2000} {
			table.Answered(1, false)
			if got := pause(); got != want*time.Millisecond {
				t.Errorf("a pause of %v, not %v", got, want*time.Millisecond)
			}
		}
		if !table.Over(2) || table.Again(2) || !table.Again(2) || !table.Over(2) {
			t.Error("what was not refused is not asked for")
		}
		table.Answered(1, true)
		if table.Again(1) {
			t.Error("a granted lease counts as refused")
		}
		table.GiveUp(1)
		if got := pause(); got != 2*time.Second {
			t.Errorf("given up for %v", got)
		}
	})
}

// However many inodes are refused, the table stays small, and takes in the newest.
func TestTableIsBounded(t *testing.T) {
	var table metacache.RefusedLeases
	for ino := range honeyant.Ino(10_000) {
		table.GiveUp(ino)
	}
	left := 0
	for ino := range honeyant.Ino(10_000) {
		if !table.Over(ino) {
			left++
		}
	}
	if left == 0 || left > 1024 || table.Over(9_999) {
		t.Errorf("%d of 10000 are left", left)
	}
}
