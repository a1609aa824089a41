// These tests cover the moments before a mount with an inner root has its real server.

package fuse

import (
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// unserved mounts a connection that has only answered INIT, and returns its line in the table.
func unserved(t *testing.T) (*server, proc.Mount) {
	if os.Geteuid() != 0 || checkDevice() != nil {
		t.Skip("needs root and FUSE")
	}
	path, o := t.TempDir(), MountOptions{}
	o.setDefaults()
	s, err := attach(newSharedFile(t).fs, path, new(handover.Mount), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _, _ = s.inbox.Close(), unix.Close(s.fd), unix.Unmount(path, unix.MNT_DETACH) })
	top, _, err := topmost(path)
	if err != nil {
		t.Fatal(err)
	}
	return s, top
}

// askAsAudit sends the request that an audit rule adds to each call with a path.
func askAsAudit(path string) (answered chan struct{}, err *error) {
	answered, err = make(chan struct{}), new(error)
	go func() {
		defer close(answered)
		_, *err = unix.Getxattr(path, "security.capability", nil)
	}()
	return answered, err
}

func TestTheCallsThatMountAnInnerRootAreAnswered(t *testing.T) {
	s, top := unserved(t)
	answered, got := askAsAudit(top.Point)
	if err := answerUntil(s, answered, top.Point, top); err != nil {
		t.Fatal(err)
	}
	if *got != unix.ENODATA {
		t.Errorf("the audit's request got %v", *got)
	}
}

func TestRequestsAfterTheMoveWaitForTheRealServer(t *testing.T) {
	s, top := unserved(t)
	waits := func() bool {
		ready, _ := unix.Poll([]unix.PollFd{{Fd: int32(s.fd), Events: unix.POLLIN}}, 100)
		return ready > 0
	}
	askAsAudit(top.Point)
	for began := time.Now(); !waits(); {
		if time.Since(began) > walkDeadline {
			t.Fatal("the request does not arrive")
		}
	}
	finished := make(chan struct{})
	time.AfterFunc(100*time.Millisecond, func() { close(finished) })
	if err := answerUntil(s, finished, top.Point, proc.Mount{}); err != nil || !waits() {
		t.Errorf("a program's request is gone: %v", err)
	}
}
