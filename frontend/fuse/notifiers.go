package fuse

import (
	"os"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/frontend/fuse/holder"
)

// notifiers opens the notifiers of one mount. The holder of version 0.2.0 has none, so a second
// holder gets a copy of the connection. If the daemon did their work, it could not exit after a
// kill, and its service manager would start no other.
type notifiers struct {
	held *Outlive
	path string
	fd   int // the device's; valid until close

	mu     sync.Mutex
	second *holder.Client // has the copy; nil before that is needed
	name   string         // of the copy
	closed bool
}

// copyNames has the names of all copies at second holders.
var copyNames sync.Map

// claimCopyName returns an unused name that leads to path, since nudges open it. A detached mount
// can have the same path as the present one.
func claimCopyName(path string) string {
	for name := path; ; name += "/" {
		if _, taken := copyNames.LoadOrStore(name, nil); !taken {
			return name
		}
	}
}

func (n *notifiers) open() (*holder.Notifier, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	first := n.held.Holder()
	if first == nil {
		return nil, os.ErrClosed
	}
	if n.second == nil { // never back to the first: the device knows only one process as its nudger
		notifier, refused := first.Notifier(n.path)
		if refused == nil || n.held.Second == nil || n.closed {
			return notifier, refused
		}
		if err := n.share(); err != nil {
			return nil, err
		}
	}
	return n.second.Notifier(n.name)
}

// share gives the second holder its copy. It gets no connection number, so it never aborts the
// mount. n.mu is held.
func (n *notifiers) share() error {
	second := n.held.Second()
	if second == nil {
		return os.ErrClosed
	}
	fd, err := unix.FcntlInt(uintptr(n.fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return err
	}
	device := os.NewFile(uintptr(fd), n.path)
	defer device.Close()
	name := claimCopyName(n.path)
	if err := second.Hold(name, 0, device); err != nil {
		copyNames.Delete(name)
		return err
	}
	n.second, n.name = second, name
	return nil
}

func (n *notifiers) isClosed() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.closed
}

// close takes the copy back. It would keep the connection open after the mount has ended.
func (n *notifiers) close() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.closed = true
	if n.second != nil {
		_ = n.second.Drop(n.name) // a holder that does not answer is replaced
		copyNames.Delete(n.name)
		n.second = nil
	}
}
