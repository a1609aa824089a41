// Package instant is a monotonic time with a third of the size of time.Time, for atomics and for
// tables with an entry for each inode.
package instant

import "time"

// Time is a moment. Zero is in the distant past.
type Time time.Duration

var processStart = time.Now()

// Now returns the present moment.
func Now() Time { return 1<<61 + Time(time.Since(processStart)) }

// Add returns the moment d after t.
func (t Time) Add(d time.Duration) Time { return t + Time(d) }

// Age is negative for a moment in the future.
func (t Time) Age() time.Duration { return time.Duration(Now() - t) }
