package fuse

import (
	"os"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/filesystem/fuse/holder"
)

// notifiers opens the notifiers of one mount. If the daemon did their work, it could not exit after
// a kill, and its service manager would start no other.
//
// A holder knows a connection by its path. So it gets a copy under another name once a newer mount
// has that path.
type notifiers struct {
	held   *Outlive
	path   string
	fd     int    // the device's; valid until close
	number uint32 // of the connection

	mu         sync.Mutex
	keeper     *holder.Client // has the copy; nil before that is needed
	name       string         // of the copy
	superseded bool           // the holder has a newer mount under path
	closed     bool
}

// newestAt has the notifiers of the newest mount at each path.
var newestAt sync.Map

func newNotifiers(held *Outlive, path string, fd int, number uint32) *notifiers {
	n := &notifiers{held: held, path: path, fd: fd, number: number}
	newestAt.Store(path, n)
	return n
}

// supersede is due before the holder gets a new connection under path. A former mount there lives
// on while a container or an open file uses it.
func supersede(path string) {
	former, found := newestAt.LoadAndDelete(path)
	if !found {
		return
	}
	n := former.(*notifiers)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.superseded = true
}

// copyNames has the names of all copies at holders.
var copyNames sync.Map

// claimCopyName returns an unused name that leads to path, since nudges open it. A detached mount
// can have the same path as the present one.
func claimCopyName(path string) string {
	for name := path + "/"; ; name += "/" {
		if _, taken := copyNames.LoadOrStore(name, nil); !taken {
			return name
		}
	}
}

func (n *notifiers) open() (*holder.Notifier, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	client := n.held.Holder()
	if client == nil || n.closed {
		return nil, os.ErrClosed
	}
	if !n.superseded {
		return client.Notifier(n.path)
	}
	if n.keeper == nil {
		if err := n.share(client); err != nil {
			return nil, err
		}
	}
	return n.keeper.Notifier(n.name)
}

// openPusher uses no copy: a mount works without pushes.
func (n *notifiers) openPusher() (*holder.Notifier, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	client := n.held.Holder()
	if client == nil || n.closed || n.superseded {
		return nil, os.ErrClosed
	}
	return client.Pusher(n.path)
}

// share gives the holder a copy. n.mu is held.
func (n *notifiers) share(keeper *holder.Client) error {
	fd, err := unix.FcntlInt(uintptr(n.fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return err
	}
	device := os.NewFile(uintptr(fd), n.path)
	defer device.Close()
	// The next daemon aborts the copy by its number, since it cannot resume a superseded mount.
	name := claimCopyName(n.path)
	if err := keeper.Hold(name, n.number, device); err != nil {
		copyNames.Delete(name)
		return err
	}
	n.keeper, n.name = keeper, name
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
	newestAt.CompareAndDelete(n.path, n)
	if n.keeper != nil {
		_ = n.keeper.Drop(n.name) // a holder that does not answer is replaced
		copyNames.Delete(n.name)
		n.keeper = nil
	}
}
