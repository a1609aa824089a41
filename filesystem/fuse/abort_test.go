package fuse_test

import (
	"errors"
	"math"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/filesystem/fuse"
)

// Most machines have the control file system mounted already.
func TestAbortOfAConnectionThatHasEnded(t *testing.T) {
	needFuse(t)
	runtime.LockOSThread() // for good: the thread gets its own mounts
	err := unix.Unshare(unix.CLONE_NEWNS)
	if err == nil {
		err = unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, "")
	}
	if err == nil {
		err = unix.Mount("fusectl", "/sys/fs/fuse/connections", "fusectl", 0, "")
	}
	if err != nil && !errors.Is(err, unix.EBUSY) {
		t.Fatal(err)
	}
	err = fuse.Abort(math.MaxUint32)
	if err != nil {
		t.Error(err)
	}
}
