// This file has a monotonic time with a third of the size of time.Time, for atomics and for tables
// with an entry for each inode.

package syncx

import "time"

// Instant is a moment. Zero is in the distant past.
type Instant time.Duration

var processStart = time.Now()

// NowInstant returns the present moment.
func NowInstant() Instant { return 1<<61 + Instant(time.Since(processStart)) }

// Add returns the moment d after t.
func (t Instant) Add(d time.Duration) Instant { return t + Instant(d) }

// Age is negative for a moment in the future.
func (t Instant) Age() time.Duration { return time.Duration(NowInstant() - t) }
