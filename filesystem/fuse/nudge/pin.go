// This file lets a daemon open a path on a mount that it serves itself.

package nudge

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// Pinned is the result of Pin.
type Pinned struct {
	Link string // in /proc; it leads to the file without a request
	Err  error
}

// Pin opens path in the background, and keeps it open until release. If the process is killed
// meanwhile, that wait does not keep it from exiting.
func Pin(path string) (found <-chan Pinned, release func()) {
	result, released := make(chan Pinned, 1), make(chan struct{})
	goWithoutOpenFiles(func() {
		fd, err := unix.Open(path, onlyPath, 0)
		result <- Pinned{Link: fmt.Sprintf("/proc/self/task/%d/fd/%d", unix.Gettid(), fd), Err: err}
		if err == nil {
			<-released
			_ = unix.Close(fd) // nothing is buffered
		}
	})
	return result, func() { close(released) }
}
