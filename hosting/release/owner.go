// This file lets a thread work under the application's IDs, with all of root's rights. What it
// makes then needs no chown, and the kernel asks for no ACL of the application's directories. That
// saves a third of the requests.

package release

import (
	"errors"
	"fmt"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// asOwner runs work in that way, or else as the caller is. Nothing may rely on which.
func (t *Tree) asOwner(work func() error) error {
	if t.UID == 0 {
		return work()
	}
	runtime.LockOSThread()
	before, err := threadIdentity()
	if err != nil {
		defer runtime.UnlockOSThread()
		return work()
	}
	owner := before
	owner.uid, owner.gid = int(t.UID), int(t.UID)
	var failure error
	if owner.assume() == nil || before.assume() == nil {
		failure = work()
	} else {
		failure = errors.New("the install has lost its rights")
	}
	if err := before.assume(); err != nil { // no other goroutine may get this thread
		return errors.Join(failure, fmt.Errorf("cannot become root again: %w", err))
	}
	runtime.UnlockOSThread()
	return failure
}

// identity is what a change of a thread's IDs for files touches.
type identity struct {
	uid, gid     int
	capabilities [2]unix.CapUserData
	deathSignal  int32
}

func capabilityHeader() *unix.CapUserHeader {
	return &unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
}

func threadIdentity() (i identity, err error) {
	const unchanged = -1
	uid, noUID := unix.SetfsuidRetUid(unchanged)
	gid, noGID := unix.SetfsgidRetGid(unchanged)
	i.uid, i.gid = uid, gid
	if _, _, errno := unix.RawSyscall(unix.SYS_PRCTL, unix.PR_GET_PDEATHSIG, uintptr(unsafe.Pointer(&i.deathSignal)), 0); errno != 0 {
		err = errno
	}
	return i, errors.Join(noUID, noGID, err, unix.Capget(capabilityHeader(), &i.capabilities[0]))
}

// assume ignores IDs that the thread may not take, as the kernel does.
func (i identity) assume() error {
	return errors.Join(unix.Setfsgid(i.gid), unix.Setfsuid(i.uid), unix.Capset(capabilityHeader(), &i.capabilities[0]),
		unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(i.deathSignal), 0, 0, 0))
}
