package nat

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
)

const (
	// Bytes is the memory that a relayed connection takes at most: the buffers of two TLS
	// connections, and of the copies between them.
	Bytes = 384 << 10

	copyBytes = 16 << 10        // a read returns one TLS record at most
	idleAfter = 5 * time.Second // a full relay closes a connection that was unused for so long
)

// stream is a connection with a member that carries a connection between two nodes.
type stream struct {
	rpc.Conn
	hub         *Hub
	far         honeyant.NodeID // whom this node has dialled; 0 if it was dialled, or relays
	heard, sent atomicTime
}

// atomicTime is a time that can be set while it is read.
type atomicTime struct {
	start time.Time
	after atomic.Int64
}

func (m *atomicTime) set()               { m.after.Store(int64(time.Since(m.start))) }
func (m *atomicTime) age() time.Duration { return time.Since(m.start) - time.Duration(m.after.Load()) }

func (h *Hub) newStream(conn rpc.Conn, far honeyant.NodeID) *stream {
	s := &stream{Conn: conn, hub: h, far: far}
	s.heard.start, s.sent.start = time.Now(), time.Now()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.streams[s] = struct{}{}
	return s
}

func (s *stream) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	if n > 0 {
		s.heard.set()
	}
	return n, err
}

func (s *stream) Write(p []byte) (int, error) {
	s.sent.set()
	return s.Conn.Write(p)
}

func (s *stream) idle() time.Duration { return min(s.heard.age(), s.sent.age()) }

func (s *stream) Close() error {
	s.hub.mu.Lock()
	delete(s.hub.streams, s)
	delete(s.hub.relayed, s)
	s.hub.mu.Unlock()
	return s.Conn.Close()
}

// RemoteAddr hides the address of the relay or the router, at which the other node does not answer.
func (s *stream) RemoteAddr() net.Addr { return noAddress{} }

type noAddress struct{}

func (noAddress) Network() string { return "relay" }
func (noAddress) String() string  { return honeyant.NAT }

func (h *Hub) closeStreams(match func(*stream) bool) {
	var found []*stream
	h.mu.Lock()
	for s := range h.streams {
		if match(s) {
			found = append(found, s)
		}
	}
	h.mu.Unlock()
	for _, s := range found {
		s.Close()
	}
}

var errBusy = errors.New("it relays as many connections as its memory allows")

// relay rings a node for a member, and copies between the two until either closes.
func (h *Hub) relay(ctx context.Context, conn rpc.Conn, node honeyant.NodeID) error {
	near := h.newStream(conn, 0)
	defer near.Close()
	defer context.AfterFunc(ctx, func() { near.Close() })()
	reply := func(b byte) error {
		_, err := near.Write([]byte{b})
		return err
	}
	if !h.admit(near) {
		h.o.Log.Warn("cannot relay another connection; give this machine more memory", "limit", h.o.Most)
		return errors.Join(errBusy, reply(replyBusy))
	}
	far, err := h.ring(ctx, node)
	if err != nil {
		return errors.Join(err, reply(replyNoLine))
	}
	defer far.Close()
	defer context.AfterFunc(ctx, func() { far.Close() })()
	if err := reply(replyReady); err != nil {
		return err
	}
	pass := func(to, from *stream) {
		_, _ = io.CopyBuffer(to, from, make([]byte, copyBytes)) // the two ends notice what is missing
		to.Close()
		from.Close()
	}
	h.work.Go(func() { pass(far, near) })
	pass(near, far)
	return nil
}

// admit gives a stream one of the relay's places. Nodes keep idle connections for later, which must
// not shut out those that are needed now.
func (h *Hub) admit(s *stream) bool {
	var idlest *stream
	h.mu.Lock()
	if len(h.relayed) >= h.o.Most {
		for one := range h.relayed {
			if one.idle() >= idleAfter && (idlest == nil || one.idle() > idlest.idle()) {
				idlest = one
			}
		}
		delete(h.relayed, idlest)
	}
	room := len(h.relayed) < h.o.Most
	if room {
		h.relayed[s] = struct{}{}
	}
	h.mu.Unlock()
	if idlest != nil {
		idlest.Close()
	}
	return room
}
