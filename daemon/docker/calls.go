package docker

import (
	"crypto/rand"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"
)

// The engine repeats a call whose connection breaks, but without its body. So a connection must not
// break when the daemon restarts or crashes. The holder has a copy of it, the request stays unread
// in it until it is answered, and the next daemon serves it like a new one.

// Holder keeps descriptors open for the next daemon.
type Holder interface {
	Keep(name string, c syscall.Conn) error
	Drop(name string)
	Away() // this daemon has stopped answering; see ServeWithoutDaemon
}

// Names at the holder (doc/format/ledger.md).
const (
	socketName = "docker"
	callPrefix = "docker:"
)

// listener gives the holder each connection that it accepts.
type listener struct {
	*net.UnixListener
	holder  Holder
	left    chan *call  // by the last daemon; they come first
	leaving atomic.Bool // unanswered calls are for the next daemon
}

// newListener takes over the calls among what the last daemon has left.
func newListener(ln *net.UnixListener, holder Holder, left map[string]*os.File) *listener {
	l := &listener{UnixListener: ln, holder: holder, left: make(chan *call, len(left))}
	for name, file := range left {
		if !strings.HasPrefix(name, callPrefix) || hungUp(file) {
			continue
		}
		if conn, err := net.FileConn(file); err == nil {
			l.left <- &call{UnixConn: conn.(*net.UnixConn), from: l, name: name}
			delete(left, name)
			_ = file.Close() // conn has a copy
		}
	}
	close(l.left)
	return l
}

// hungUp reports whether the engine has had its answer, or has given up.
func hungUp(file *os.File) bool {
	p := []unix.PollFd{{Fd: int32(file.Fd())}}
	_, _ = unix.Poll(p, 0) // in doubt it waits
	return p[0].Revents&unix.POLLHUP != 0
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	if c, ok := <-l.left; ok {
		return c, nil
	}
	conn, err := l.AcceptUnix()
	if err != nil {
		return nil, err
	}
	c := &call{UnixConn: conn, from: l, name: callPrefix + rand.Text()}
	_ = l.holder.Keep(c.name, conn) // without a holder, the call ends with the daemon
	return c, nil
}

// Close implements net.Listener.
func (l *listener) Close() error {
	for c := range l.left {
		_ = c.Close() // nothing is buffered
	}
	return l.UnixListener.Close()
}

// call is a connection for one request.
type call struct {
	*net.UnixConn
	from     *listener
	name     string
	rewind   sync.Once
	answered atomic.Bool
}

// Read leaves what it reads in the socket.
func (c *call) Read(p []byte) (n int, err error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return 0, err
	}
	if failed := raw.Read(func(fd uintptr) bool {
		c.rewind.Do(func() { err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_PEEK_OFF, 0) })
		if err == nil || err == unix.EAGAIN {
			n, _, err = unix.Recvfrom(int(fd), p, unix.MSG_PEEK)
		}
		return err != unix.EAGAIN
	}); failed != nil {
		return 0, failed
	}
	if err != nil {
		return 0, os.NewSyscallError("recv", err)
	}
	if n == 0 {
		return 0, io.EOF
	}
	return n, nil
}

// Write implements net.Conn.
func (c *call) Write(p []byte) (int, error) {
	n, err := c.UnixConn.Write(p)
	if n > 0 {
		c.answered.Store(true)
	}
	return n, err
}

// Close ends the call, unless the next daemon has to answer it.
func (c *call) Close() error {
	if !c.answered.Load() && c.from.leaving.Load() {
		return c.UnixConn.Close()
	}
	raw, err := c.SyscallConn()
	if err == nil { // closing with unread bytes would reset the connection
		err = raw.Control(func(fd uintptr) { _, _ = unix.Read(int(fd), make([]byte, maxRequest)) })
	}
	c.from.holder.Drop(c.name)
	return errors.Join(err, c.UnixConn.Close())
}
