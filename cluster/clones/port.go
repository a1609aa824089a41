package clones

// All protocols share one port, so the guard stands there. No byte passes a connection before its
// instance has been admitted, and a contested one holds up nobody else's.

import (
	"context"
	"errors"
	"net"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/syncx"
)

// Port is a node's one port.
type Port interface {
	rpc.Network
	Recheck()
	Close() error
}

var errRefused = errors.New("another machine has the same identity")

// conn is a connection with one instance of a member.
type conn struct {
	rpc.Conn
	g        *Guard
	proto    rpc.Proto
	incoming bool
	judged   chan struct{} // closed once member is final; nil if it was from the start
	member   *member       // nil: refused
	closed   bool          // guarded by Guard.mu
}

// Dial implements rpc.Network.
func (g *Guard) Dial(ctx context.Context, addr string, node honeyant.NodeID, p rpc.Proto) (rpc.Conn, error) {
	raw, err := g.Port.Dial(ctx, addr, node, p)
	if err != nil || p == rpc.ProtoJoin {
		return raw, err
	}
	return g.outgoing(ctx, raw, raw.Peer() != g.o.Self && addr == g.addressOf(raw.Peer()))
}

// DialOver implements rpc.Tunneler.
func (g *Guard) DialOver(ctx context.Context, stream net.Conn, node honeyant.NodeID, p rpc.Proto) (rpc.Conn, error) {
	port, ok := g.Port.(rpc.Tunneler)
	if !ok {
		return nil, errors.Join(errors.ErrUnsupported, stream.Close())
	}
	raw, err := port.DialOver(ctx, stream, node, p)
	if err != nil || p == rpc.ProtoJoin {
		return raw, err
	}
	return g.outgoing(ctx, raw, false)
}

// AcceptOver implements rpc.Tunneler. The connection then comes from Listen.
func (g *Guard) AcceptOver(stream net.Conn) error {
	port, ok := g.Port.(rpc.Tunneler)
	if !ok {
		return errors.Join(errors.ErrUnsupported, stream.Close())
	}
	return port.AcceptOver(stream)
}

// outgoing admits a connection that was dialled. One to the address in the map is its own probe.
func (g *Guard) outgoing(ctx context.Context, raw rpc.Conn, atHome bool) (rpc.Conn, error) {
	c := &conn{Conn: raw, g: g}
	c.enter(atHome)
	if c.member == nil {
		c.contest(ctx)
	}
	if c.member == nil {
		return nil, honeyant.E("clones.Dial", honeyant.Unavailable, raw.Peer().String(), errRefused)
	}
	return c, nil
}

// Listen implements rpc.Network.
func (g *Guard) Listen(p rpc.Proto) rpc.Listener { return &listener{g.Port.Listen(p), g, p} }

type listener struct {
	rpc.Listener
	g     *Guard
	proto rpc.Proto
}

// Accept implements rpc.Listener.
func (l *listener) Accept() (rpc.Conn, error) {
	raw, err := l.Listener.Accept()
	if err != nil || raw.Peer() == 0 {
		return raw, err
	}
	c := &conn{Conn: raw, g: l.g, proto: l.proto, incoming: true}
	c.enter(false)
	if c.member == nil {
		c.judged = make(chan struct{})
		l.g.start(func() {
			c.contest(l.g.ctx)
			close(c.judged)
		})
	}
	return c, nil
}

// enter admits the connection, unless another instance counts for its node and displace is false.
func (c *conn) enter(displace bool) {
	g, node, instance := c.g, c.Peer(), rpc.InstanceOf(c.Conn)
	g.mu.Lock()
	defer g.mu.Unlock()
	if m := g.nodes[node]; c.closed || m != nil && !displace && !m.yields(instance) {
		return
	}
	c.member = g.seat(node, instance)
	c.member.conns[c] = struct{}{}
	c.member.heard.Store(int64(syncx.NowInstant()))
	if c.proto == rpc.ProtoRelay { // other connections may come through a relay
		c.member.host = hostOf(c)
	}
}

// contest admits or closes the connection of a second instance.
func (c *conn) contest(ctx context.Context) {
	if c.g.judge(ctx, c.Peer(), rpc.InstanceOf(c.Conn), hostOf(c)).Verdict == free {
		c.enter(true)
	}
	if c.member == nil {
		_ = c.Conn.Close() // nothing was sent
	}
}

func hostOf(c net.Conn) string {
	host, _, _ := net.SplitHostPort(c.RemoteAddr().String())
	return host
}

// usable waits for the verdict, which takes probeWait at most.
func (c *conn) usable() error {
	if c.judged != nil {
		<-c.judged
	}
	switch {
	case c.member == nil:
		return errRefused
	case c.member.replaced.Load(): // mostly by a reboot
		return net.ErrClosed
	}
	return nil
}

func (c *conn) Read(p []byte) (int, error) {
	if err := c.usable(); err != nil {
		return 0, err
	}
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.member.heard.Store(int64(syncx.NowInstant()))
	}
	return n, err
}

func (c *conn) Write(p []byte) (int, error) {
	if err := c.usable(); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}

// WriteBuffers keeps the fast path of rpc.WriteBuffers.
func (c *conn) WriteBuffers(bufs ...[]byte) error {
	if err := c.usable(); err != nil {
		return err
	}
	return rpc.WriteBuffers(c.Conn, bufs...)
}

func (c *conn) Close() error {
	c.g.mu.Lock()
	c.closed = true
	if c.member != nil {
		delete(c.member.conns, c)
	}
	c.g.mu.Unlock()
	return c.Conn.Close()
}
