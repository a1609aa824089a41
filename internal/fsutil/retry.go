// This file repeats interrupted system calls.

package fsutil

import (
	"errors"
	"syscall"
)

// RetryEINTR repeats a system call that a signal interrupts, which FUSE allows for any call.
func RetryEINTR(call func() error) error {
	for {
		if err := call(); !errors.Is(err, syscall.EINTR) {
			return err
		}
	}
}
