//go:build linux && !desk

package bench

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// The low priorities of a gentle run: nice(1) and ionice(1) numbers.
const (
	gentleNice = 10
	// gentleIO is the lowest level of the best-effort class: ioprio_set(2).
	gentleIO         = 2<<13 | 7
	ioprioWhoProcess = 1
)

// yieldToOthers lowers the priority of every thread of this process; later threads and
// children inherit it.
func yieldToOthers() error {
	threads := proc.Self.Threads()
	if len(threads) == 0 {
		return errors.New("the threads of this process cannot be listed")
	}
	var faults []error
	for _, tid := range threads {
		if err := syscall.Setpriority(syscall.PRIO_PROCESS, tid, gentleNice); err != nil && !errors.Is(err, syscall.ESRCH) {
			faults = append(faults, err)
		}
		if _, _, errno := unix.Syscall(unix.SYS_IOPRIO_SET, ioprioWhoProcess, uintptr(tid), gentleIO); errno != 0 && errno != unix.ESRCH {
			faults = append(faults, errno)
		}
	}
	return errors.Join(faults...)
}
