package fuse

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// sleepDeadline bounds the wait for a thread to fall asleep after it has sent a request.
const sleepDeadline = 100 * time.Millisecond

// isOpening reports whether a thread that waits for a reply is known to be in openat(2). It must
// not get a stand-in: with O_PATH, as Samba opens every file, the kernel asks nothing more, and
// the descriptor would be stale for good.
func isOpening(thread uint32) bool {
	for began := time.Now(); time.Since(began) < sleepDeadline; time.Sleep(100 * time.Microsecond) {
		raw, _ := os.ReadFile(fmt.Sprintf("/proc/%d/syscall", thread)) // unreadable: not known
		if word, _, _ := strings.Cut(string(raw), " "); word != "running\n" {
			return word == strconv.Itoa(unix.SYS_OPENAT) || word == strconv.Itoa(unix.SYS_OPENAT2)
		}
	}
	return false
}
