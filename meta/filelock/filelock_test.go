package filelock

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// Callers keep a list across a change, and Covers needs its order.
func TestChangesKeepTheOrderAndTheOldList(t *testing.T) {
	const owners, size = 3, 12
	r := rand.New(rand.NewPCG(1, 2))
	var list List
	var want [owners][size]int // 0: free, 1: read, 2: write
	for range 5000 {
		mode, start := r.IntN(3), r.Uint64N(size)
		l := Lock{Kind: Posix, Write: mode == 2, Owner: r.Uint64N(owners), Start: start, End: start + r.Uint64N(size-start)}
		old, copied, granted := list, slices.Clone(list), true
		var err error
		if mode == 0 {
			_, err = list.Unlock(1, l)
		} else {
			_, granted, err = list.Lock(1, l)
		}
		for at := l.Start; granted && at <= l.End; at++ {
			want[l.Owner][at] = mode
		}
		var got [owners][size]int
		for _, h := range list {
			for at := h.Start; at <= h.End; at++ {
				if got[h.Owner][at]++; h.Write {
					got[h.Owner][at]++
				}
			}
		}
		if err != nil || got != want || !slices.IsSortedFunc(list, compare) || !slices.Equal(old, copied) {
			t.Fatalf("mode %d of %v turns %v into %v, and the old list into %v: %v", mode, l, copied, list, old, err)
		}
	}
}
