package nudge

import (
	"maps"
	"os"
	"runtime"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// idle reaches the threads that wait for work. They never end: that would kill the children that
// they started earlier with a Pdeathsig.
var idle = make(chan func())

// goWithoutOpenFiles starts fn on a thread that has no open files. If the process is killed
// while fn waits for a reply, the FUSE device is closed all the same. That ends the connection and
// the wait, unless another process can still answer.
func goWithoutOpenFiles(fn func()) {
	select {
	case idle <- fn:
	default:
		go work(fn, func() {})
	}
}

// work takes a thread for good, calls locked, and then runs fn and further work.
func work(fn, locked func()) {
	runtime.LockOSThread()
	locked()
	if unix.Gettid() == os.Getpid() { // /proc/self shows the files of the first thread
		defer runtime.UnlockOSThread()
		elsewhere := make(chan struct{})
		go work(fn, func() { close(elsewhere) })
		<-elsewhere
		return
	}
	if unix.Unshare(unix.CLONE_FILES) == nil { // a sandbox may forbid it
		for fd, kind := range maps.Collect(proc.ThisThread.Files()) {
			// Go's runtime may use its poller on any thread.
			if fd > 2 && kind != "anon_inode:[eventpoll]" && kind != "anon_inode:[eventfd]" {
				_ = unix.Close(fd) // only this thread's copy
			}
		}
	}
	for ; ; fn = <-idle {
		fn()
	}
}
