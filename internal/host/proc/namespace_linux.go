// This file gives a new PID namespace its own /proc.

package proc

import (
	"os"

	"golang.org/x/sys/unix"
)

// MountOwn makes /proc show only the caller's PID namespace. The caller must have a mount namespace
// of its own.
func MountOwn() error {
	return os.NewSyscallError("mount /proc", unix.Mount("proc", "/proc", "proc", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, ""))
}
