package uring

import (
	"math"
	"os"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"
)

// From linux/futex.h.
const (
	futexWait   = 0
	futexWakeOp = 5
	futexAddOne = 1<<28 | 1<<12 // FUTEX_OP(FUTEX_OP_ADD, 1, FUTEX_OP_CMP_EQ, 0)
)

// futex is a counter that threads of several processes can wait on.
type futex struct{ atomic.Uint32 }

// advance adds one and wakes all waiters. One system call does both, so that a process cannot be
// killed in between.
func (f *futex) advance() error {
	_, _, errno := unix.RawSyscall6(unix.SYS_FUTEX, uintptr(unsafe.Pointer(f)), futexWakeOp, math.MaxInt32, 0, uintptr(unsafe.Pointer(f)), futexAddOne)
	if errno != 0 {
		return os.NewSyscallError("futex", errno)
	}
	return nil
}

// wait blocks while the counter is at value. It may return early.
func (f *futex) wait(value uint32) {
	_, _, _ = unix.Syscall6(unix.SYS_FUTEX, uintptr(unsafe.Pointer(f)), futexWait, uintptr(value), 0, 0, 0)
}
