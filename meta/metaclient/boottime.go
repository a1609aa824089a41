package metaclient

import (
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

var systemBoot = bootClock{clocks: goClocks, ask: askBootTime}

// bootClock reads CLOCK_BOOTTIME, which keeps running during suspend, mostly without a system call.
// Every request served under a lease needs this clock, and Go reads only CLOCK_REALTIME and
// CLOCK_MONOTONIC without one.
//
// After a suspend the kernel adds its duration to CLOCK_BOOTTIME and CLOCK_REALTIME, but not to
// CLOCK_MONOTONIC. So while the last two have advanced equally, the last reading plus the elapsed
// monotonic time is right. A reading is reused only briefly. Safe for concurrent use.
//
// Source: timekeeping_inject_sleeptime64 in kernel/time/timekeeping.c of Linux.
type bootClock struct {
	clocks func() (wall, mono time.Duration) // CLOCK_REALTIME and CLOCK_MONOTONIC, any origin
	ask    func() time.Duration              // CLOCK_BOOTTIME
	last   atomic.Pointer[bootLook]
}

// bootLook is a reading of all three clocks at one moment.
type bootLook struct{ wall, mono, boot time.Duration }

const (
	bootError  = 200 * time.Microsecond // maximum time to read all three clocks
	bootApart  = time.Millisecond       // allowed drift of CLOCK_REALTIME, which is set and slewed
	bootLasts  = 20 * time.Millisecond  // how long a reading is reused
	bootChance = 4                      // attempts at a reading, since the thread may be preempted
)

func (c *bootClock) now() time.Duration { return c.at(c.clocks()) }

// at returns CLOCK_BOOTTIME, given the current values of the other two clocks.
func (c *bootClock) at(wall, mono time.Duration) time.Duration {
	if l := c.last.Load(); l != nil {
		on := mono - l.mono
		if apart := wall - l.wall - on; on >= 0 && on < bootLasts && -bootApart < apart && apart < bootApart {
			return l.boot + on
		}
	}
	return c.look()
}

// look reads CLOCK_BOOTTIME from the kernel, and caches the reading if it was quick enough.
func (c *bootClock) look() time.Duration {
	var boot time.Duration
	for range bootChance {
		wall, mono := c.clocks()
		boot = c.ask()
		if _, after := c.clocks(); after-mono < bootError {
			c.last.Store(&bootLook{wall, mono, boot})
			break
		}
	}
	return boot
}

var goBegan = time.Now()

func goClocks() (wall, mono time.Duration) { return goClocksAt(time.Now()) }

func goClocksAt(now time.Time) (wall, mono time.Duration) {
	return time.Duration(now.UnixNano()), now.Sub(goBegan)
}

func askBootTime() time.Duration {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts); err != nil {
		panic("remote: no CLOCK_BOOTTIME: " + err.Error()) // every Linux since 2.6.39 has it
	}
	return time.Duration(ts.Nano())
}
