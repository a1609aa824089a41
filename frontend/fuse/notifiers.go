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
	closed bool
}

func (n *notifiers) open() (*holder.Notifier, error) {
	first := n.held.Holder()
	if first == nil {
		return nil, os.ErrClosed
	}
	notifier, err := first.Notifier(n.path)
	if err == nil || n.held.Second == nil {
		return notifier, err
	}
	second := n.held.Second()
	if second == nil {
		return nil, err
	}
	if err := n.share(second); err != nil {
		return nil, err
	}
	return second.Notifier(n.path)
}

// share gives the second holder its copy. It gets no connection number, so it never aborts the
// mount.
func (n *notifiers) share(second *holder.Client) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		return os.ErrClosed
	}
	if n.second == second {
		return nil
	}
	fd, err := unix.FcntlInt(uintptr(n.fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return err
	}
	device := os.NewFile(uintptr(fd), n.path)
	defer device.Close()
	if err := second.Hold(n.path, 0, device); err != nil {
		return err
	}
	n.second = second
	return nil
}

// close takes the copy back. It would keep the connection open after the mount has ended.
func (n *notifiers) close() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.closed = true
	if n.second != nil {
		_ = n.second.Drop(n.path) // a holder that does not answer is replaced
		n.second = nil
	}
}
