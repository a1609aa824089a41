// Package forwardtest is a machine's loopback interface in memory, so that simulated colonies open
// no real port. As with TCP, a connection has bounded buffers, and ends either properly or with a
// reset. It has no deadlines.
package forwardtest

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"syscall"

	"github.com/honeyant/honeyant/hosting/forward"
)

// Buffer is how many unread bytes each direction of a connection holds.
const Buffer = 32 << 10

// Loopback implements forward.Loopback. The zero value is ready.
type Loopback struct{ ports sync.Map }

type port struct {
	address string
	conns   chan forward.Conn
	closed  chan struct{}
	close   func()
}

// Listen implements forward.Loopback.
func (l *Loopback) Listen(address string) (forward.Listener, error) {
	p := &port{address: address, conns: make(chan forward.Conn), closed: make(chan struct{})}
	p.close = sync.OnceFunc(func() {
		l.ports.Delete(address)
		close(p.closed)
	})
	if _, taken := l.ports.LoadOrStore(address, p); taken {
		return nil, syscall.EADDRINUSE
	}
	return p, nil
}

func (p *port) Accept() (forward.Conn, error) {
	select {
	case conn := <-p.conns:
		return conn, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *port) Addr() net.Addr { return &net.UnixAddr{Name: p.address} }

func (p *port) Close() error {
	p.close()
	return nil
}

// Dial implements forward.Loopback.
func (l *Loopback) Dial(ctx context.Context, port int) (forward.Conn, error) {
	return l.Connect(ctx, fmt.Sprint("127.0.0.1:", port))
}

// Connect is the Dial of a program of root.
func (l *Loopback) Connect(ctx context.Context, address string) (forward.Conn, error) {
	return l.ConnectAs(ctx, forward.Caller{}, address)
}

// ConnectAs is the Dial of any program.
func (l *Loopback) ConnectAs(ctx context.Context, who forward.Caller, address string) (forward.Conn, error) {
	found, ok := l.ports.Load(address)
	if !ok {
		return nil, syscall.ECONNREFUSED
	}
	p := found.(*port)
	changed := sync.NewCond(new(sync.Mutex))
	near, far := &conn{changed: changed}, &conn{changed: changed, caller: who}
	near.other, far.other = far, near
	select {
	case p.conns <- far:
		return near, nil
	case <-p.closed:
		return nil, syscall.ECONNREFUSED
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

type conn struct {
	net.Conn            // nil: addresses and deadlines are not there
	changed  *sync.Cond // guards both ends
	other    *conn
	caller   forward.Caller

	unread                 []byte
	ended, closed, aborted bool
}

func (c *conn) change(f func()) {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	f()
	c.changed.Broadcast()
}

func (c *conn) Read(p []byte) (n int, err error) {
	c.change(func() {
		for len(c.unread) == 0 && !c.closed && !c.other.ended {
			c.changed.Wait()
		}
		switch {
		case c.closed:
			err = net.ErrClosed
		case len(c.unread) > 0:
			n = copy(p, c.unread)
			c.unread = c.unread[n:]
		case c.other.aborted:
			err = syscall.ECONNRESET
		default:
			err = io.EOF
		}
	})
	return n, err
}

func (c *conn) broken() bool { return c.ended || c.other.closed }

func (c *conn) put(p []byte) int {
	if c.broken() {
		return 0
	}
	n := min(len(p), Buffer-len(c.other.unread))
	c.other.unread = append(c.other.unread, p[:n]...)
	return n
}

func (c *conn) TryWrite(p []byte) (n int) {
	c.change(func() { n = c.put(p) })
	return n
}

func (c *conn) Write(p []byte) (n int, err error) {
	for n < len(p) && err == nil {
		c.change(func() {
			for len(c.other.unread) == Buffer && !c.broken() {
				c.changed.Wait()
			}
			n += c.put(p[n:])
			if c.broken() {
				err = syscall.EPIPE
			}
		})
	}
	return n, err
}

func (c *conn) Caller() (forward.Caller, error) { return c.caller, nil }

func (c *conn) HungUp() (gone bool) {
	c.change(func() { gone = c.other.ended })
	return gone
}

func (c *conn) CloseWrite() error {
	c.change(func() { c.ended = true })
	return nil
}

func (c *conn) Close() error {
	c.change(func() { c.ended, c.closed = true, true })
	return nil
}

func (c *conn) Abort() {
	c.change(func() { c.aborted, c.ended, c.closed = c.aborted || !c.ended, true, true })
}
