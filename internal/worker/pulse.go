package worker

import "time"

// Waking a process costs more than most periodic work, so timers that need no precision fire
// together, on multiples of Pulse by the wall clock. Machines whose clocks agree then share their
// wake-ups too. A wrong clock costs only that saving.

// Pulse is the time between two pulses: the longest at which a lease of one second can be renewed
// with time to spare.
const Pulse = 750 * time.Millisecond

// Align returns the time until the pulse nearest to d from now. It differs from d by at most half a
// Pulse. Durations below Pulse are returned unchanged.
func Align(d time.Duration) time.Duration {
	if d < Pulse {
		return d
	}
	now := time.Now()
	return now.Add(d).Round(Pulse).Sub(now)
}

// UntilNext returns the time until the wall clock's next multiple of period.
func UntilNext(period time.Duration) time.Duration {
	now := time.Now()
	return now.Truncate(period).Add(period).Sub(now)
}

// After is time.After for Align(d).
func After(d time.Duration) <-chan time.Time { return time.After(Align(d)) }
