// This file lets a daemon open a path on a mount that it serves itself.

package nudge

import (
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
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
		result <- Pinned{Link: proc.Self.Thread(unix.Gettid()).FD(fd), Err: err}
		if err == nil {
			<-released
			_ = unix.Close(fd) // nothing is buffered
		}
	})
	return result, func() { close(released) }
}
