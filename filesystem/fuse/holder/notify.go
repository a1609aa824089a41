package holder

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/filesystem/fuse/nudge"
)

// A notification that drops pages waits for the READs that have them locked, and no signal ends
// that wait. A daemon that is killed meanwhile could never exit, so the next one could not start
// and answer those READs. The holder therefore writes these notifications. It also runs the
// nudges, which wait likewise.

// mostNotice is the maximum size of a notification: one with the longest name fits. A holder of
// version 0.4.0 or earlier cuts it off after 64 bytes, and the kernel then refuses it.
const mostNotice = 320

// unreadable returns memory that cannot be read, see WriteNotice.
var unreadable = sync.OnceValues(func() ([]byte, error) {
	return unix.Mmap(-1, 0, mostNotice, unix.PROT_NONE, unix.MAP_PRIVATE|unix.MAP_ANON)
})

// WriteNotice writes a notification to a FUSE device. If it is shorter than its header says, the
// rest comes from memory that cannot be read: the kernel acts on the header, copies nothing and
// returns EFAULT.
func WriteNotice(fd int, notice []byte) error {
	if len(notice) < 4 {
		return unix.EINVAL
	}
	parts := [][]byte{notice}
	if missing := int(binary.NativeEndian.Uint32(notice)) - len(notice); missing > 0 {
		rest, err := unreadable()
		if err != nil {
			return err
		}
		parts = append(parts, rest[:min(missing, len(rest))])
	}
	for {
		if _, err := unix.Writev(fd, parts); err != unix.EINTR {
			return err
		}
	}
}

// deviceFor returns the connection for which e brings a socket.
func (c *custody) deviceFor(e event) (syscall.RawConn, error) {
	h, ok := c.held[e.Name]
	if !ok || e.file == nil {
		return nil, fmt.Errorf("%s is not held, or no socket came along", e.Name)
	}
	return h.file.SyscallConn()
}

// notify serves the socket that came with e until its other end is closed.
func (c *custody) notify(e event) error {
	device, err := c.deviceFor(e)
	if err != nil {
		return errors.Join(err, e.file.Close())
	}
	go func() {
		defer e.file.Close()
		notice := make([]byte, mostNotice)
		for {
			n, err := e.file.Read(notice)
			if err != nil {
				return
			}
			var errno unix.Errno
			if call, ok := nudge.Decode(notice[:n]); ok {
				errors.As(call.Run(e.Name), &errno)
			} else if device.Control(func(fd uintptr) { errors.As(WriteNotice(int(fd), notice[:n]), &errno) }) != nil {
				return // it is no longer held
			}
			if _, err := e.file.Write([]byte{byte(errno)}); err != nil {
				return
			}
		}
	}()
	return nil
}

// A Notifier makes the holder write notifications to a mount's connection, one at a time.
type Notifier struct {
	Pid    int // of the holder; 0 if it is outside the caller's PID namespace
	socket *os.File
}

// Notifier returns a Notifier for the mount at path. It fails if the holder is too old.
func (c *Client) Notifier(path string) (*Notifier, error) { return c.openNotifier(doNotify, path) }

func (c *Client) openNotifier(request, path string) (*Notifier, error) {
	ends, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("socketpair", err)
	}
	mine, theirs := os.NewFile(uintptr(ends[0]), "notifier"), os.NewFile(uintptr(ends[1]), "notifier")
	defer theirs.Close()
	if _, err := c.ask(message{Do: request, Name: path}, theirs, nil); err != nil {
		return nil, errors.Join(err, mine.Close())
	}
	return &Notifier{Pid: c.pid(), socket: mine}, nil
}

func (c *Client) pid() (pid int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if raw, err := c.conn.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { // fails only if the holder is gone
			if peer, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil {
				pid = int(peer.Pid)
			}
		})
	}
	return pid
}

// Write makes the holder call WriteNotice. If answered is false, the holder is gone and n is
// unusable.
func (n *Notifier) Write(notice []byte) (answered bool, err error) {
	var errno [1]byte
	if _, err = n.socket.Write(notice); err == nil {
		_, err = n.socket.Read(errno[:])
	}
	if err != nil || errno[0] == 0 {
		return err == nil, err
	}
	return true, unix.Errno(errno[0])
}

// Close ends the Notifier.
func (n *Notifier) Close() error { return n.socket.Close() }
