package proc

import "golang.org/x/sys/unix"

// Now returns the time in the unit of Stat.Start.
func Now() uint64 {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &t) // every kernel has that clock
	return uint64(t.Nano() / int64(Tick))
}
