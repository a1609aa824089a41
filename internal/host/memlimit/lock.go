package memlimit

import (
	"errors"
	"os"
	"reflect"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// LockProgram reads the whole program and keeps it in memory. A thread that waits for a page of it
// cannot be preempted, so the next garbage collection would stop all others until the disk answers.
// The pages in use would not do: a hanging disk runs code that has never run before.
//
// Processes of one program file share the pages. It needs CAP_IPC_LOCK or a sufficient
// RLIMIT_MEMLOCK. After an error nothing is locked.
func LockProgram() error {
	all := proc.Self.FileMappings(reflect.ValueOf(LockProgram).Pointer())
	if len(all) == 0 {
		return errors.New("/proc does not show where the program lies")
	}
	for _, m := range all {
		if err := (span{m[0], m[1]}).lock(); err != nil {
			return errors.Join(err, unix.Munlockall())
		}
	}
	return nil
}

// lockOnFault is MLOCK_ONFAULT.
const lockOnFault = 1

// lock only reads the pages. Plain mlock gives the process its own copy of each writable one, and
// so serves only kernels before 5.14.
func (s span) lock() error {
	_, _, errno := unix.Syscall(unix.SYS_MLOCK2, s.from, s.to-s.from, lockOnFault)
	if errno == 0 {
		_, _, errno = unix.Syscall(unix.SYS_MADVISE, s.from, s.to-s.from, unix.MADV_POPULATE_READ)
	}
	if errno != 0 {
		_, _, errno = unix.Syscall(unix.SYS_MLOCK, s.from, s.to-s.from, 0)
	}
	if errno != 0 {
		return os.NewSyscallError("mlock", errno)
	}
	return nil
}
