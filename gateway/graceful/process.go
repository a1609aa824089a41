package graceful

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// Process is one process for good: the number alone is used again by later ones.
type Process struct {
	PID   int    `json:"pid"`
	Start uint64 `json:"start"` // in clock ticks since boot: field 22 of /proc/PID/stat (proc(5))
}

func (p Process) String() string { return fmt.Sprintf("pid %d (start %d)", p.PID, p.Start) }

// Identify finds out when the process of that number began. ErrGone if there is none.
func Identify(pid int) (Process, error) {
	now, err := proc.Of(pid).Stat()
	if err != nil {
		return Process{}, err
	}
	return Process{PID: pid, Start: now.Start}, nil
}

// PIDMax returns the number below which the kernel gives process numbers before it begins anew
// (proc_sys_kernel(5)), 0 if it does not say. A number may come again after so many processes, so
// it alone names nobody.
func PIDMax() int {
	n, _ := strconv.Atoi(proc.Sysctl("kernel/pid_max")) // 0 after an error
	return n
}

// Self returns the calling process.
func Self() (Process, error) { return Identify(os.Getpid()) }

// Handle holds on to one process: as long as it is open, signals reach that process or none.
// Methods may be called from several goroutines; Close after all of them.
type Handle struct {
	Process
	fd int // -1: the kernel has no pidfd_open(2), which came with Linux 5.3, or a container forbids it
}

// Hold opens a process that was identified before. ErrGone if it has ended, also if its number
// belongs to another now.
func (p Process) Hold() (*Handle, error) { return p.hold(unix.PidfdOpen) }

func (p Process) hold(open func(pid, flags int) (int, error)) (*Handle, error) {
	fd, err := open(p.PID, 0)
	switch {
	case errors.Is(err, unix.ESRCH):
		return nil, proc.ErrGone
	case errors.Is(err, unix.ENOSYS), errors.Is(err, unix.EPERM):
		h := &Handle{p, -1}
		if err := h.there(); err != nil {
			return nil, err
		}
		return h, nil
	case err != nil:
		return nil, fmt.Errorf("pidfd_open of %s: %w", p, err)
	}
	// The descriptor is of whoever has the number now; only the start tells if it is the one meant.
	now, err := Identify(p.PID)
	if err == nil && now != p {
		err = proc.ErrGone
	}
	if err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	return &Handle{p, fd}, nil
}

// there tells with ErrGone that the process has ended, by its number and start alone.
func (h *Handle) there() error {
	now, err := Identify(h.PID)
	if err == nil && now != h.Process {
		err = proc.ErrGone
	}
	return err
}

// Signal sends sig, or tells with ErrGone that there is nobody left to take it.
func (h *Handle) Signal(sig unix.Signal) error {
	var err error
	if h.fd >= 0 {
		err = unix.PidfdSendSignal(h.fd, sig, nil, 0)
	} else if err = h.there(); err == nil {
		err = unix.Kill(h.PID, sig)
	}
	if errors.Is(err, unix.ESRCH) || errors.Is(err, proc.ErrGone) {
		return proc.ErrGone
	}
	if err != nil {
		return fmt.Errorf("%s to %s: %w", SignalName(sig), h.Process, err)
	}
	return nil
}

// Wait returns nil when the process has ended, or the context's error. A child of ours counts as
// ended when it has died, although nobody has collected its exit code yet.
func (h *Handle) Wait(ctx context.Context) error {
	const slice = 100 * time.Millisecond // how late an ended context is noticed at the worst
	for {
		if err := ctx.Err(); err != nil {
			return err
		}
		limit := slice
		if deadline, ok := ctx.Deadline(); ok {
			limit = max(0, min(limit, time.Until(deadline)))
		}
		if h.fd < 0 {
			if err := h.there(); errors.Is(err, proc.ErrGone) {
				return nil
			} else if err != nil {
				return fmt.Errorf("waiting for %s: %w", h.Process, err)
			}
			time.Sleep(min(limit, slice/5))
			continue
		}
		poll := []unix.PollFd{{Fd: int32(h.fd), Events: unix.POLLIN}}
		n, err := unix.Poll(poll, int(limit.Milliseconds())+1)
		if err != nil && !errors.Is(err, unix.EINTR) {
			return fmt.Errorf("waiting for %s: %w", h.Process, err)
		}
		if n > 0 {
			return nil
		}
	}
}

// Close drops the process, which lives on.
func (h *Handle) Close() error {
	if h.fd < 0 {
		return nil
	}
	return unix.Close(h.fd)
}

// Family lists the processes that came from p, nearest first, and those of the process group that p
// leads, although their parents, or p itself, have died. It is a moment's picture.
func Family(p Process) ([]Process, error) {
	all, err := proc.Stats()
	if now, ok := all[p.PID]; err != nil || ok && now.Start != p.Start { // then the number is another's, and so is that group
		return nil, err
	}
	var family []Process
	for queue := []int{p.PID}; len(queue) > 0; queue = queue[1:] {
		for pid, now := range all {
			if pid != p.PID && (now.Parent == queue[0] || now.Group == p.PID) {
				family = append(family, Process{pid, now.Start})
				queue = append(queue, pid)
				delete(all, pid)
			}
		}
	}
	return family, nil
}
