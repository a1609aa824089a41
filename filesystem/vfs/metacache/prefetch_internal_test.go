package metacache

import (
	"testing"

	"github.com/honeyant/honeyant"
)

// What is given to a kernel counts neither as brought nor as used, but for one in judges entries,
// by which pages are judged.
func TestGivenAwayDoesNotJudge(t *testing.T) {
	h := &hitRate{}
	w := &dirPrefetch{hits: h}
	var all []*cachedInode
	for n := range 3 * hitRateWindow / sampleEvery {
		k := &cachedInode{ino: honeyant.Ino(n)}
		w.noteEntry(k, func(k *cachedInode) **dirPrefetch { return &k.namePrefetch })
		all = append(all, k)
	}
	h.fetched = hitRateWindow / sampleEvery / 2 // as halving leaves it, at worst
	left := 0
	for _, k := range all {
		if !k.leaveSample() {
			left++
		} else if !k.leaveSample() {
			t.Fatal("given once, and refused then")
		}
	}
	if want := len(all) / sampleEvery; left != want || w.unusedEntries != want {
		t.Errorf("%d entries are left to judge by, and %d owed for, of %d; want %d", left, w.unusedEntries, len(all), want)
	}
	if h.fetched < 0 {
		t.Errorf("%d entries brought", h.fetched)
	}
	if !(*cachedInode)(nil).leaveSample() {
		t.Error("what no page brought judges nothing, and is not given")
	}
}
