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
		if _, _, errno := unix.Syscall(unix.SYS_MLOCK, m[0], m[1]-m[0], 0); errno != 0 {
			return errors.Join(os.NewSyscallError("mlock", errno), unix.Munlockall())
		}
	}
	return nil
}
