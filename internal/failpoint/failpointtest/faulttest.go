// Package failpointtest switches fault points on. They are global, so tests that use it cannot run
// in parallel.
package failpointtest

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/honeyant/honeyant/internal/failpoint"
)

// Random picks each point with a chance of one in three. Few at a time find more than all at once,
// which hide each other.
func Random(seed uint64) (points []*failpoint.Point) {
	rng := rand.New(rand.NewPCG(seed, 8))
	for _, p := range failpoint.Points {
		if rng.IntN(3) == 0 {
			points = append(points, p)
		}
	}
	return points
}

// On lets the points strike until off is called or the test ends.
func On(tb testing.TB, seed uint64, points ...*failpoint.Point) (off func()) {
	for i, p := range failpoint.Points {
		var rng *rand.Rand
		if slices.Contains(points, p) {
			rng = rand.New(rand.NewPCG(seed, uint64(100+i)))
		}
		p.Start(rng)
	}
	off = func() {
		for _, p := range failpoint.Points {
			p.Stop()
		}
	}
	tb.Cleanup(off)
	return off
}

// MustReach fails the test at its end for each point that the code has not passed since this call.
// Such a point tests nothing.
func MustReach(tb testing.TB) {
	for _, p := range failpoint.Points {
		before, _ := p.Counts()
		tb.Cleanup(func() {
			if passed, _ := p.Counts(); passed == before && !tb.Failed() {
				tb.Errorf("the fault point %q was never reached", p)
			}
		})
	}
}
