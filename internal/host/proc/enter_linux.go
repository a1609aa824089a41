package proc

import (
	"io"
	"os"
	"runtime"
	"sync"

	"golang.org/x/sys/unix"
)

// traveller returns the way to the one thread that enters other namespaces. It never ends: that
// would kill the children that it started earlier with a Pdeathsig.
var traveller = sync.OnceValue(func() chan func() {
	work := make(chan func())
	go travel(work, func() {})
	return work
})

func travel(work chan func(), locked func()) {
	runtime.LockOSThread()
	locked()
	if unix.Gettid() == os.Getpid() { // /proc/self follows the first thread
		defer runtime.UnlockOSThread()
		elsewhere := make(chan struct{})
		go travel(work, func() { close(elsewhere) })
		<-elsewhere
		return
	}
	for f := range work {
		f()
	}
}

// InPrivateMounts calls f on a thread with a private copy of the mount namespace. What f mounts
// there is seen by nobody else, and is unmounted afterwards.
func InPrivateMounts(f func() error) error {
	result := make(chan error)
	traveller() <- func() { result <- unshareAndCall(f) }
	return <-result
}

func unshareAndCall(f func() error) error {
	home, err := os.Open(Self.path("ns/mnt"))
	if err != nil {
		return err
	}
	defer home.Close()
	if err := unix.Unshare(unix.CLONE_FS); err != nil {
		return os.NewSyscallError("unshare", err)
	}
	if err := unix.Setns(int(home.Fd()), unix.CLONE_NEWNS); err != nil { // it leaves only if it may return
		return os.NewSyscallError("setns", err)
	}
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		return os.NewSyscallError("unshare", err)
	}
	defer unix.Setns(int(home.Fd()), unix.CLONE_NEWNS)
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return os.NewSyscallError("mount", err)
	}
	return f()
}

// readInside reads the table of a process's namespace, as it looks from the namespace's root.
func readInside(p Process) (raw []byte, err error) {
	done := make(chan struct{})
	traveller() <- func() {
		defer close(done)
		raw, err = enterAndRead(p)
	}
	<-done
	return raw, err
}

func enterAndRead(p Process) ([]byte, error) {
	var fds [3]int // opened first, since the namespace may have no /proc
	for i, path := range []string{string(ThisThread), Self.path("ns/mnt"), p.path("ns/mnt")} {
		fd, err := unix.Open(path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
		if err != nil {
			return nil, &os.PathError{Op: "open", Path: path, Err: err}
		}
		defer unix.Close(fd)
		fds[i] = fd
	}
	self, home, there := fds[0], fds[1], fds[2]
	if err := unix.Unshare(unix.CLONE_FS); err != nil {
		return nil, os.NewSyscallError("unshare", err)
	}
	for _, ns := range []int{home, there} { // it leaves only if it may return
		if err := unix.Setns(ns, unix.CLONE_NEWNS); err != nil {
			return nil, os.NewSyscallError("setns", err)
		}
	}
	defer unix.Setns(home, unix.CLONE_NEWNS) // or the thread would keep the namespace alive
	fd, err := unix.Openat(self, "mountinfo", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("openat", err)
	}
	table := os.NewFile(uintptr(fd), "mountinfo")
	defer table.Close()
	return io.ReadAll(table)
}
