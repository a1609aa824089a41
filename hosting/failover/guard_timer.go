// This file keeps a command's permission to run in a timer of the kernel. The caller sets it and
// the guard waits for it, so an extension does not wake the guard.

package failover

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// permission is a timerfd. In doubt it has run out.
type permission struct{ timer *os.File }

func newPermission(d time.Duration) (permission, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_CLOEXEC)
	if err != nil {
		return permission{}, os.NewSyscallError("timerfd_create", err)
	}
	p := permission{os.NewFile(uintptr(fd), "permission")}
	p.set(d)
	return p, nil
}

// control does nothing once the timer is closed.
func (p permission) control(f func(fd int)) {
	if conn, err := p.timer.SyscallConn(); err == nil {
		_ = conn.Control(func(fd uintptr) { f(int(fd)) })
	}
}

// set asks for a nanosecond at least, since 0 would disarm the timer.
func (p permission) set(d time.Duration) {
	left := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(max(d, 1)))}
	p.control(func(fd int) { _ = unix.TimerfdSettime(fd, 0, &left, nil) }) // else the earlier time holds
}

// extend does not revive a permission that has run out.
func (p permission) extend(d time.Duration) {
	if p.holds() {
		p.set(d)
	}
}

func (p permission) holds() bool {
	var left unix.ItimerSpec
	p.control(func(fd int) { _ = unix.TimerfdGettime(fd, &left) }) // else no time is left
	return left.Value.Nano() > 0
}

// await returns when the permission has run out.
func (p permission) await() {
	var expirations [8]byte
	_, _ = p.timer.Read(expirations[:]) // an error ends the permission too
}
