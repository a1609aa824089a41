package worker

import (
	"errors"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestRelaxTimersReachesOtherThreads(t *testing.T) {
	slack := make(chan time.Duration)
	relaxed := make(chan struct{})
	go func() {
		runtime.LockOSThread()
		for range 2 {
			ns, _ := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0) // 0 fails the test
			slack <- time.Duration(ns)
			<-relaxed
		}
	}()
	want := <-slack
	if err := RelaxTimers(); !errors.Is(err, unix.ENOTSUP) { // the race detector needs cgo
		want = timerSlack
	}
	close(relaxed)
	if got := <-slack; got != want || got == 0 {
		t.Errorf("the slack is %v, want %v", got, want)
	}
}
