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

func newPermission(until time.Time) (permission, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_CLOEXEC)
	if err != nil {
		return permission{}, os.NewSyscallError("timerfd_create", err)
	}
	p := permission{os.NewFile(uintptr(fd), "permission")}
	p.set(until)
	return p, nil
}

// control does nothing once the timer is closed.
func (p permission) control(f func(fd int)) {
	if conn, err := p.timer.SyscallConn(); err == nil {
		_ = conn.Control(func(fd uintptr) { f(int(fd)) })
	}
}

// set gives the kernel a point in time, since a duration would begin only after a pause of this
// process. The kernel's clock is read first, so that a pause can only make that point earlier.
func (p permission) set(until time.Time) {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &now) // else the point is earlier too
	at := max(now.Nano()+int64(time.Until(until)), 1) // 0 would disarm the timer
	end := unix.ItimerSpec{Value: unix.NsecToTimespec(at)}
	p.control(func(fd int) {
		_ = unix.TimerfdSettime(fd, unix.TFD_TIMER_ABSTIME, &end, nil) // else the old time holds
	})
}

// extend leaves a permission that has run out. If that happens between the two calls, the command
// is either killed or runs until the new time, and both are safe.
func (p permission) extend(until time.Time) {
	if p.holds() {
		p.set(until)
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
