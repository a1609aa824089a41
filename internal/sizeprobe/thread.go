package sizeprobe

import (
	"os"
	"runtime"
	"strconv"

	"golang.org/x/sys/unix"
)

const ownFiles = "/proc/thread-self/fd/"

// apart runs fn on a thread that has none of the process's files open, and then ends that thread.
// If the process is killed while fn waits for a reply, the FUSE device is closed all the same. That
// ends the connection and the wait, unless another process can still answer.
func apart(fn func()) {
	runtime.LockOSThread()
	if unix.Gettid() == os.Getpid() { // the first thread cannot end, and /proc/self shows its files
		defer runtime.UnlockOSThread()
		done := make(chan struct{})
		go func() { defer close(done); apart(fn) }()
		<-done
		return
	}
	if unix.Unshare(unix.CLONE_FILES) == nil { // a sandbox may forbid it
		all, _ := os.ReadDir(ownFiles) // without /proc the probe fails too
		for _, e := range all {
			fd, _ := strconv.Atoi(e.Name())
			// Go's runtime may use its poller on any thread.
			kind, err := os.Readlink(ownFiles + e.Name())
			if err == nil && fd > 2 && kind != "anon_inode:[eventpoll]" && kind != "anon_inode:[eventfd]" {
				_ = unix.Close(fd) // only this thread's copy
			}
		}
	}
	fn()
}
