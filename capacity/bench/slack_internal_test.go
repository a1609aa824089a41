package bench

import (
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

func TestJitterIgnoresTheSlackOfTheDaemon(t *testing.T) {
	runtime.LockOSThread() // the thread ends with the test
	if err := unix.Prctl(unix.PR_SET_TIMERSLACK, 500_000, 0, 0, 0); err != nil {
		t.Fatal(err)
	}
	defer defaultSlack()()
	if ns, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0); ns != 50_000 {
		t.Errorf("the slack is %d ns: %v", ns, err)
	}
}
