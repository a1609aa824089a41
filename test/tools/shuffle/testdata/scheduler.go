// The overlay adds this file to Go's runtime. With one processor and a seed in HONEYANT_SEED, a
// generator chooses the next goroutine, and where one in a synctest bubble is preempted. With one
// processor no other thread touches the run queue or the generator, so nothing here takes a lock.

package runtime

import _ "unsafe" // for go:linkname

// shuffleOdds: one call in so many preempts its goroutine.
const shuffleOdds = 64

var (
	shuffleSeeded bool
	shuffleState  uint64
)

func init() {
	seed := gogetenv("HONEYANT_SEED")
	for _, digit := range []byte(seed) {
		shuffleState = shuffleState*10 + uint64(digit-'0')
	}
	shuffleSeeded = seed != ""
}

//go:nosplit
func shuffling() bool { return shuffleSeeded && gomaxprocs == 1 }

// shuffleDraw returns a number below n, from the generator SplitMix64.
//
//go:nosplit
func shuffleDraw(n uint32) uint32 {
	shuffleState += 0x9e3779b97f4a7c15
	x := shuffleState
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return uint32(x^x>>31) % n
}

// shuffleQueue moves a random runnable goroutine to the place that the scheduler takes from.
func shuffleQueue(pp *p) {
	queued := pp.runqtail - pp.runqhead
	if !shuffling() || queued == 0 {
		return
	}
	size := uint32(len(pp.runq))
	front, choices := &pp.runq[pp.runqhead%size], queued
	if pp.runnext != 0 {
		front, choices = &pp.runnext, queued+1
	}
	pick := shuffleDraw(choices)
	if pick < queued {
		other := &pp.runq[(pp.runqhead+pick)%size]
		*front, *other = *other, *front
	}
}

// shufflePreempt runs before each function of a package that is compiled with
// -d=maymorestack=runtime.shufflePreempt. The function's stack check then yields the processor.
//
//go:nosplit
//go:linkname shufflePreempt
func shufflePreempt() {
	if shuffling() && getg().bubble != nil && shuffleDraw(shuffleOdds) == 0 {
		getg().stackguard0 = stackPreempt
	}
}
