//go:build amd64 || arm64

// This file limits a decoder's system calls by seccomp, since Landlock does not stop chmod, signals
// or sockets. No allowed call changes anything outside the process. All others fail with ENOSYS, so
// libraries fall back.

package sandbox

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// A rule allows a call if the bits of mask in one argument are those of want.
type rule struct{ call, argument, mask, want uint32 }

const changesFile = unix.O_ACCMODE | unix.O_CREAT | unix.O_TRUNC

func rules() []rule {
	all := append(archRules(),
		rule{unix.SYS_OPENAT, 2, changesFile, unix.O_RDONLY},
		rule{unix.SYS_MMAP, 3, unix.MAP_SHARED | unix.MAP_GROWSDOWN, 0}, // RLIMIT_DATA does not count those
		rule{unix.SYS_MMAP, 3, unix.MAP_ANONYMOUS, 0},
		rule{unix.SYS_CLONE, 0, unix.CLONE_THREAD, unix.CLONE_THREAD},
		rule{unix.SYS_PRLIMIT64, 0, ^uint32(0), 0}, // of itself
		rule{unix.SYS_FCNTL, 1, ^uint32(3), 0},     // up to F_GETFL: no locks, leases or signals
		rule{unix.SYS_FCNTL, 1, ^uint32(0), unix.F_DUPFD_CLOEXEC})
	for _, call := range []uint32{
		unix.SYS_READ, unix.SYS_READV, unix.SYS_PREAD64, unix.SYS_WRITE, unix.SYS_WRITEV, unix.SYS_LSEEK, unix.SYS_CLOSE,
		unix.SYS_DUP, unix.SYS_DUP3, unix.SYS_PPOLL, unix.SYS_EVENTFD2,
		unix.SYS_FSTAT, unix.SYS_STATX, unix.SYS_FACCESSAT, unix.SYS_READLINKAT, unix.SYS_GETDENTS64, unix.SYS_GETCWD,
		unix.SYS_BRK, unix.SYS_MUNMAP, unix.SYS_MREMAP, unix.SYS_MPROTECT, unix.SYS_MADVISE,
		unix.SYS_FUTEX, unix.SYS_SET_TID_ADDRESS, unix.SYS_SET_ROBUST_LIST, unix.SYS_RSEQ, unix.SYS_SCHED_YIELD, unix.SYS_SCHED_GETAFFINITY,
		unix.SYS_RT_SIGACTION, unix.SYS_RT_SIGPROCMASK, unix.SYS_RT_SIGRETURN, unix.SYS_SIGALTSTACK, unix.SYS_RESTART_SYSCALL,
		unix.SYS_CLOCK_GETTIME, unix.SYS_GETTIMEOFDAY, unix.SYS_CLOCK_NANOSLEEP, unix.SYS_NANOSLEEP, unix.SYS_GETRUSAGE,
		unix.SYS_GETPID, unix.SYS_GETTID, unix.SYS_GETUID, unix.SYS_GETEUID, unix.SYS_GETGID, unix.SYS_GETEGID,
		unix.SYS_GETRANDOM, unix.SYS_UNAME, unix.SYS_SYSINFO, unix.SYS_EXECVE, unix.SYS_EXIT, unix.SYS_EXIT_GROUP,
	} {
		all = append(all, rule{call: call})
	}
	return all
}

func limitCalls() error {
	const number, arch, arguments = 0, 4, 16 // offsets in struct seccomp_data
	load := func(at uint32) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: at}
	}
	skipUnless := func(value uint32, n uint8) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: value, Jf: n}
	}
	accept := unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW}
	refuse := unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(unix.ENOSYS)}
	filter := []unix.SockFilter{load(arch), {Code: unix.BPF_JMP | unix.BPF_JEQ, K: auditArch, Jt: 1}, refuse}
	for _, r := range rules() {
		mask := unix.SockFilter{Code: unix.BPF_ALU | unix.BPF_AND, K: r.mask}
		filter = append(filter, load(number), skipUnless(r.call, 4), load(arguments+8*r.argument), mask, skipUnless(r.want, 1), accept)
	}
	filter = append(filter, refuse)
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	_, _, errno := unix.RawSyscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, 0, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return errno
	}
	return nil
}
