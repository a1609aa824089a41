// Between two starts of a command, its port is free for anybody.
//
// Invariant: the wall stands from before the runner asks for the service until it has given the
// service up. A machine that cannot raise the wall runs the service all the same, and says so.

package standby

import (
	"fmt"
	"io"
	"math"
	"sync/atomic"

	"github.com/honeyant/honeyant/internal/host/portwall"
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
