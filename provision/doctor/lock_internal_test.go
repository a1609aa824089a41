package doctor

import (
	"strings"
	"testing"
)

func TestUnlockedDaemonIsReported(t *testing.T) {
	var now daemonNow
	if got := checkLock(now, false); got != nil {
		t.Errorf("without a daemon: %v", got)
	}
	now.status.Memory.CapBytes = 96 << 20
	for container, want := range map[bool]string{false: "ulimit -l", true: "IPC_LOCK"} {
		if got := checkLock(now, container); len(got) != 1 || got[0].Level != Note || !strings.Contains(got[0].Mend, want) {
			t.Errorf("got %v, want a note with %q", got, want)
		}
	}
	now.status.Memory.LockedBytes = 46 << 20
	if got := checkLock(now, false); got != nil {
		t.Errorf("with the lock: %v", got)
	}
}
