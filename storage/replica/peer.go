package replica

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/syncx"
)

// peer is the client's state for one node: its connections, its latency, and whether to avoid it.
type peer struct {
	node  honeyant.NodeID
	slots syncx.Turn // one per connection in use, except for forwarded chains

	mu       sync.Mutex // guards what follows
	idle     []*stream  // most recently used last
	latency  time.Duration
	measured time.Time // when latency was last measured
	avoid    time.Time
	suspect  time.Time // as avoid, but only for reads
	closed   bool
}

const (
	idleTime = 30 * time.Second // longer-idle connections are closed by the next put
	fadeTime = 10 * time.Second // half-life of a latency measurement
)

// peer returns a node's entry, and creates it if needed.
func (c *Client) peer(node honeyant.NodeID) *peer {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.peers[node]
	if p == nil {
		p = &peer{node: node, slots: syncx.New(c.o.Conns), closed: c.closed}
		c.peers[node] = p
	}
	return p
}

// get waits for a slot, and returns an idle stream to the node or dials one within limit. If fresh
// is set, it always dials. The caller returns the stream with put. It can fail with Unavailable or
// Permission.
func (c *Client) get(ctx context.Context, p *peer, address string, fresh bool, limit time.Duration) (*stream, error) {
	if ctx.Err() != nil || p.slots.Take(ctx) != nil {
		return nil, unavailable("replica.Connect", p.node, ctx.Err())
	}
	s, err := c.connect(ctx, p, address, fresh, limit)
	if err != nil {
		p.slots.Give()
		return nil, err
	}
	s.slot = true
	return s, nil
}

// connect is like get without a slot. It is for chains that this node forwards, which the server
// already limits. If those waited for slots held by chains that start here, chains that form a
// cycle would deadlock [P5].
func (c *Client) connect(ctx context.Context, p *peer, address string, fresh bool, limit time.Duration) (*stream, error) {
	const op = "replica.Connect"
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		return nil, unavailable(op, p.node, net.ErrClosed)
	}
	if n := len(p.idle); n > 0 && !fresh {
		s := p.idle[n-1]
		p.idle = p.idle[:n-1]
		p.mu.Unlock()
		return s, nil
	}
	p.mu.Unlock()
	if here, ok := c.o.Map().Node(p.node); ok {
		address = here.Address
	}
	if address == "" {
		return nil, unavailable(op, p.node, errors.New("its address is not known"))
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	conn, err := c.o.Network.Dial(ctx, address, p.node, rpc.ProtoChunk)
	if err != nil {
		return nil, unavailable(op, p.node, err)
	}
	return &stream{conn: conn}, nil
}

// put returns a stream. It is kept for reuse only if good is set: its request ended cleanly.
func (c *Client) put(p *peer, s *stream, good bool) {
	slot := s.slot
	s.used, s.since, s.slot = true, time.Now(), false
	var shut []*stream
	p.mu.Lock()
	switch {
	case !good:
		// The node's idle connections have probably broken too.
		shut = append(p.idle, s)
		p.idle = nil
	case p.closed || len(p.idle) >= c.o.Idle:
		shut = []*stream{s}
	default:
		p.idle = append(p.idle, s)
		for time.Since(p.idle[0].since) > idleTime { // ends at s at the latest
			shut = append(shut, p.idle[0])
			p.idle = p.idle[1:]
		}
	}
	p.mu.Unlock()
	for _, s := range shut {
		s.conn.Close()
	}
	if slot {
		p.slots.Give()
	}
}

// Suspect makes reads try a node last for a while, because another protocol found it silent.
func (c *Client) Suspect(node honeyant.NodeID) {
	p := c.peer(node)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.suspect = time.Now().Add(c.o.Avoid)
}

// doubtful reports whether the node is avoided or suspected.
func (p *peer) doubtful() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	return now.Before(p.avoid) || now.Before(p.suspect)
}

// silent marks the node as one to avoid for the given time.
func (p *peer) silent(avoid time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.avoid = time.Now().Add(avoid)
}

// answered records that the node replied, and how long that took (0: not measured).
func (p *peer) answered(took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.avoid, p.suspect = time.Time{}, time.Time{}
	if took <= 0 {
		return
	}
	p.measured = time.Now()
	if p.latency == 0 {
		p.latency = took
	} else {
		p.latency += (took - p.latency) / 8
	}
}

// avoided reports whether the node was recently silent.
func (p *peer) avoided() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Now().Before(p.avoid)
}

// speed returns the node's latency. The value decays over time, so that a node that was once slow
// is tried again.
func (p *peer) speed() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.latency >> min(time.Since(p.measured)/fadeTime, 62)
}

// close closes the idle streams. Those in use are closed when they are returned.
func (p *peer) close() {
	p.mu.Lock()
	p.closed = true
	idle := p.idle
	p.idle = nil
	p.mu.Unlock()
	for _, s := range idle {
		s.conn.Close()
	}
}

// unavailable wraps a connection error as Unavailable, unless its kind is Permission.
func unavailable(op string, node honeyant.NodeID, cause error) error {
	kind := honeyant.Unavailable
	if honeyant.KindOf(cause) == honeyant.Permission {
		kind = honeyant.Permission
	}
	return &honeyant.Error{Op: op, Kind: kind, Node: node, Err: cause}
}
