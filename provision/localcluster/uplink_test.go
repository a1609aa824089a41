package localcluster

import (
	"testing"
	"time"
)

func TestUplinkQueuesAndDropsItsTail(t *testing.T) {
	const size = 1000 // takes a millisecond
	u := uplink{mbit: 8, queue: 2 * time.Millisecond}
	began := time.Now()
	for i, c := range []struct {
		comes, leaves int64 // in ms
		fits          bool
	}{{0, 1, true}, {0, 2, true}, {0, 3, true}, {0, 0, false}, {1, 4, true}, {9, 10, true}} {
		leaves, fits := u.admit(began.Add(time.Duration(c.comes)*time.Millisecond), size)
		if after := leaves.Sub(began); fits != c.fits || fits && after.Milliseconds() != c.leaves {
			t.Errorf("frame %d leaves after %s (fits: %t), want %+v", i, after, fits, c)
		}
	}
}
