// Between two starts of a command, its port is free for anybody.
//
// Invariant: the wall stands from before the runner asks for the service until it has given the
// service up. A machine that cannot raise the wall runs the service all the same, and says so.

package standby

import (
	"errors"
	"fmt"
	"io"
	"math"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/portwall"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/hosting"
)

// PortWall closes the port of one definition. The zero value is ready.
type PortWall struct {
	wall    io.Closer
	failure atomic.Value // a string
}

// Raise closes the port, if the definition asks for that.
func (w *PortWall) Raise(s *hosting.Service, say func(string)) {
	if s.PortAccess != hosting.PortClosed {
		return
	}
	var err error
	w.wall, err = portwall.Raise(uint16(s.Port), servers(s)...)
	if err != nil {
		w.failure.Store(err.Error())
		say(fmt.Sprintf("the port %d stays open: %v", s.Port, err))
	}
}

// wallWouldCutOff reports whether a program listens at a port that is to be closed. The wall covers
// all addresses, and ssh or the colony may listen only at one.
func wallWouldCutOff(s *hosting.Service) bool {
	if s.PortAccess != hosting.PortClosed || isUnused(s.Port) {
		return false
	}
	found, _ := proc.Listeners(uint16(s.Port)) // then none is known
	return len(found) > 0
}

// isUnused spares each look the list of all sockets. An outgoing connection uses a port too.
func isUnused(port int) bool {
	fd, err := unix.Socket(unix.AF_INET6, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer unix.Close(fd)
	err = errors.Join(unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1), unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_V6ONLY, 0))
	return err == nil && unix.Bind(fd, &unix.SockaddrInet6{Port: port}) == nil
}

// servers returns who may listen at the port. A container on the machine's network has any user, so
// a Compose project only excludes the other applications.
func servers(s *hosting.Service) []portwall.Users {
	if s.HasOwnUser() {
		return []portwall.Users{{First: s.UID, Last: s.UID}}
	}
	return []portwall.Users{{Last: hosting.FirstOwnUser - 1}, {First: hosting.LastOwnUser + 1, Last: math.MaxUint32}}
}

// Describe completes a report. It may be called at any time.
func (w *PortWall) Describe(r *hosting.ServiceReport) { r.Unwalled, _ = w.failure.Load().(string) }

// Close opens the port again.
func (w *PortWall) Close() {
	if w.wall != nil {
		_ = w.wall.Close() // the end of the process does the same
	}
}
