package worker

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// dozeAfter is how many quiet checks in a row make a process idle.
	dozeAfter = 5
	dozeCheck = 2 * Pulse
	// A check is quiet below this much processor time and this many events.
	quietTime   = dozeCheck / 50
	quietEvents = 100
)

// doze is process-wide, like GOMAXPROCS.
var doze struct {
	events atomic.Int32 // since the last check; stops counting at quietEvents

	mu    sync.Mutex // guards all below
	quiet int        // checks in a row
	procs int        // GOMAXPROCS to return to; 0 while awake
}

// Doze runs the process on one processor whenever it is idle, until ctx ends. With more, each
// goroutine that wakes also wakes a thread to look for work, which is a quarter of an idle daemon's
// processor time. Rouse ends a doze at once; unannounced work ends it at the next check.
func Doze(ctx context.Context) {
	defer Rouse()
	for {
		before := processorTime()
		select {
		case <-ctx.Done():
			return
		case <-After(dozeCheck):
		}
		checkDoze(processorTime() - before)
	}
}

func processorTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // fails only for bad arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

func checkDoze(used time.Duration) {
	if doze.events.Swap(0) >= quietEvents || used >= quietTime {
		Rouse()
		return
	}
	doze.mu.Lock()
	defer doze.mu.Unlock()
	if doze.quiet++; doze.quiet == dozeAfter {
		doze.procs = runtime.GOMAXPROCS(1)
	}
}

// Rouse restores GOMAXPROCS. Call it before reading that number.
func Rouse() {
	doze.mu.Lock()
	defer doze.mu.Unlock()
	if doze.procs != 0 {
		runtime.GOMAXPROCS(doze.procs)
	}
	doze.quiet, doze.procs = 0, 0
}

// NoteEvent counts a message. A burst of them ends a doze. It is cheap enough for hot paths.
func NoteEvent() {
	if doze.events.Load() < quietEvents && doze.events.Add(1) == quietEvents {
		Rouse()
	}
}
