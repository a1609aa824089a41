// Package fairclock measures waits on a busy host. It counts only the time in which the host let a
// process compute and sync a file, so a host that stalls makes no test miss a deadline.
package fairclock

import (
	"context"
	"os"
	"runtime"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// Tick is the clock's resolution.
	Tick     = 100 * time.Millisecond
	tickWork = 2 * time.Millisecond
)

// Now reads the monotonic clock that all processes of the host share.
func Now() time.Duration { return read(unix.CLOCK_MONOTONIC) }

func read(clock int32) time.Duration {
	var ts unix.Timespec
	unix.ClockGettime(clock, &ts)
	return time.Duration(ts.Nano())
}

// Clock stands still until Run is called.
type Clock struct {
	mu    sync.Mutex
	ticks []time.Duration
}

// Run ticks until ctx ends. It overwrites scratch.
func (c *Clock) Run(ctx context.Context, scratch *os.File) {
	runtime.LockOSThread()
	used := func() time.Duration { return read(unix.CLOCK_THREAD_CPUTIME_ID) }
	for pace := time.Tick(Tick); ctx.Err() == nil; <-pace {
		for began := used(); used()-began < tickWork; {
		}
		scratch.WriteAt([]byte{1}, 0)
		unix.Fdatasync(int(scratch.Fd()))
		c.mu.Lock()
		c.ticks = append(c.ticks, Now())
		c.mu.Unlock()
	}
}

// Between returns the time that counts between two results of Now.
func (c *Clock) Between(from, to time.Duration) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	first, _ := slices.BinarySearch(c.ticks, from)
	last, _ := slices.BinarySearch(c.ticks, to)
	return time.Duration(last-first) * Tick
}

// Since returns the time that counts since a result of Now.
func (c *Clock) Since(from time.Duration) time.Duration { return c.Between(from, Now()) }
