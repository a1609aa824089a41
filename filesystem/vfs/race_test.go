//go:build race

// Under the race detector, Go 1.26 crashes if two threads fire timers of one bubble at once. These
// tests run whole clusters, which have too many timers to rule that out. So only one thread runs Go
// code, as in package sim. The detector finds races all the same.

package vfs_test

import "runtime"

func init() { runtime.GOMAXPROCS(1) }
