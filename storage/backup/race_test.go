//go:build race

// These tests run whole clusters in synctest bubbles, where the race detector of Go 1.26 can crash
// with two processors. test/sim/race.go has the reason.

package backup_test

import "runtime"

func init() { runtime.GOMAXPROCS(1) }
