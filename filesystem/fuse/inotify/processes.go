package inotify

import (
	"time"

	"github.com/honeyant/honeyant/internal/host/proc"
)

const (
	// listEvery is the longest time between two listings of /proc. Only they show a process that
	// chose its ID, as a restored one does.
	listEvery = 10 * time.Second
	// The IDs cannot go all the way round within roundAfter.
	roundAfter = time.Second
	// Above mostNew new IDs, a listing of all processes is faster than trying each.
	mostNew = 1024
)

// census finds new processes. Listing /proc is slow, but the kernel hands out IDs in order.
type census struct {
	listed, asked time.Time
	before, last  int // the newest ID at the last two calls
}

// started returns IDs that include those of all processes started since the last call.
func (c *census) started(now time.Time) (pids []int) {
	// A process has its ID before it can be found, so each ID is returned twice.
	from := c.before
	_, newest := proc.Load()
	inOrder := 0 < from && from <= c.last && c.last <= newest && newest-from <= mostNew
	recent := now.Sub(c.asked) < roundAfter && now.Sub(c.listed) < listEvery
	c.before, c.last, c.asked = c.last, newest, now
	if !inOrder || !recent {
		all, _ := proc.All() // without it nothing is watched
		c.listed = now
		return all
	}
	for pid := from + 1; pid <= newest; pid++ {
		pids = append(pids, pid)
	}
	return pids
}

// processClock is clock_getcpuclockid(3). No thread but a process's first has one.
func processClock(pid int) int32 { return int32(^pid<<3 | 2) }
