// This file limits a decoder's files by Landlock (Linux 5.13). It can only read its input, its
// program and libraries.

package sandbox

import (
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

var libraries = []string{"/lib", "/lib64", "/usr/lib", "/usr/lib64", "/usr/local/lib", "/usr/local/lib64"}

const (
	mayRead = unix.LANDLOCK_ACCESS_FS_READ_FILE
	mayRun  = mayRead | unix.LANDLOCK_ACCESS_FS_EXECUTE

	// allRights are those of Landlock's first version. limitCalls covers the later ones.
	allRights = unix.LANDLOCK_ACCESS_FS_MAKE_SYM<<1 - 1
)

// Possible reports whether the kernel has Landlock.
func Possible() bool {
	_, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, 0, 0, unix.LANDLOCK_CREATE_RULESET_VERSION)
	return errno == 0
}

func limitFiles(program string) error {
	handled := uint64(allRights) // the first version of landlock_ruleset_attr
	rules, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, uintptr(unsafe.Pointer(&handled)), unsafe.Sizeof(handled), 0)
	if errno != 0 {
		return os.NewSyscallError("landlock_create_ruleset", errno)
	}
	allow(rules, "/dev/stdin", mayRead)
	allow(rules, "/etc/ld.so.cache", mayRead)
	allow(rules, program, mayRun)
	for _, dir := range libraries {
		allow(rules, dir, mayRun|unix.LANDLOCK_ACCESS_FS_READ_DIR)
	}
	_, _, errno = unix.Syscall(unix.SYS_LANDLOCK_RESTRICT_SELF, rules, 0, 0)
	if errno != 0 {
		return os.NewSyscallError("landlock_restrict_self", errno)
	}
	return nil
}

// allow adds a rule. If that fails, as for a path that this system lacks, the path stays closed.
func allow(rules uintptr, name string, rights uint64) {
	f, err := os.OpenFile(name, unix.O_PATH, 0)
	if err != nil {
		return
	}
	defer f.Close()
	rule := unix.LandlockPathBeneathAttr{Allowed_access: rights, Parent_fd: int32(f.Fd())}
	unix.Syscall6(unix.SYS_LANDLOCK_ADD_RULE, rules, unix.LANDLOCK_RULE_PATH_BENEATH, uintptr(unsafe.Pointer(&rule)), 0, 0, 0)
}
