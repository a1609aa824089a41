//go:build race

// The timers of a synctest bubble share one context of the race detector, without a lock. Go 1.26
// crashes if two threads fire such timers at once, and a whole colony has too many to rule that
// out. With one processor no two threads run Go code. The detector finds races all the same,
// because it judges the order that the program ensures, not the one that happened.

package sim

import "runtime"

func init() { runtime.GOMAXPROCS(1) }
