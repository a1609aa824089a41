//go:build linux && !desk

package worker

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// timerSlack is how late the kernel may end a sleep. Go's timers have steps of 1 ms anyway.
const timerSlack = 500 * time.Microsecond

// RelaxTimers raises the timer slack of all threads, and of those that they start. After each
// message that wakes the process, Go's monitor thread polls every 20 µs plus the slack. With the
// default of 50 µs, that is a sixth of a store's processor time for a commit.
//
// It fails in a program that uses cgo.
func RelaxTimers() error {
	if _, _, errno := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(timerSlack), 0); errno != 0 {
		return errno
	}
	return nil
}
