// Package nat connects to machines behind NAT, whose address is honeyant.NAT.
//
// Such a machine keeps a line to each member that it can reach. A member that wants a connection
// rings over its line, and the machine calls back. One without a line asks a member that has one to
// ring and to relay the bytes. Either way the two ends then shake hands as on the port, inside the
// stream, so a relay sees only ciphertext. doc/format/wire.md has the bytes.
package nat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/rpc"
)

const (
	setUpWait = 5 * time.Second        // for each step towards a line or a stream
	nextWay   = 500 * time.Millisecond // a way that takes so long lets the next one be tried too
)

// Options configure a Hub.
type Options struct {
	Self    honeyant.NodeID
	Port    rpc.Network // also an rpc.Tunneler, or no machine behind NAT is reached
	Book    *cluster.AddressBook
	Map     func() *honeyant.Map // this node's newest; may return nil
	NAT     bool                 // this machine is configured to be behind NAT
	Most    int                  // connections that it relays at once
	Changed func()               // is told when Lines has changed
	Log     *slog.Logger
}

// Hub is one node's end of all lines, and its relay. Safe for concurrent use.
type Hub struct {
	o    Options
	work sync.WaitGroup // Run waits for it
	wake chan struct{}  // 1: the map has changed

	mu      sync.Mutex                // guards all below
	in      map[honeyant.NodeID]*line // that others keep to this node
	out     map[honeyant.NodeID]*line // that this node keeps
	calls   map[uint64]*call          // rung and not answered
	rung    uint64                    // the number of the last call
	streams map[*stream]struct{}
	relayed map[*stream]struct{}                // the ends towards those who asked
	last    map[honeyant.NodeID]honeyant.NodeID // the relay that last led to a node
}

// New makes a hub. Nothing runs before Run.
func New(o Options) *Hub {
	return &Hub{o: o, wake: make(chan struct{}, 1), in: map[honeyant.NodeID]*line{}, out: map[honeyant.NodeID]*line{},
		calls: map[uint64]*call{}, streams: map[*stream]struct{}{}, relayed: map[*stream]struct{}{},
		last: map[honeyant.NodeID]honeyant.NodeID{}}
}

// Run keeps this node's lines and serves those of others, until ctx ends.
func (h *Hub) Run(ctx context.Context) {
	defer h.work.Wait()
	l := h.o.Port.Listen(rpc.ProtoRelay)
	context.AfterFunc(ctx, func() { l.Close() })
	h.work.Go(func() { h.keepLines(ctx) })
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		h.work.Go(func() {
			if err := h.serve(ctx, conn); err != nil {
				conn.Close()
				h.o.Log.Debug("relay connection ended", "peer", conn.Peer(), "error", err)
			}
		})
	}
}

// serve does what a member's new connection asks for.
func (h *Hub) serve(ctx context.Context, conn rpc.Conn) error {
	var req request
	if err := within(ctx, conn, func() error { return req.read(conn) }); err != nil {
		return err
	}
	switch req.Kind {
	case kindLine:
		return h.serveLine(ctx, conn)
	case kindAnswer:
		return h.answered(conn, req.Number)
	case kindRelay:
		return h.relay(ctx, conn, honeyant.NodeID(req.Number))
	}
	return fmt.Errorf("request of kind %d", req.Kind)
}

// Lines lists the members to which this node has a line now.
func (h *Hub) Lines() []honeyant.NodeID {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Sorted(maps.Keys(h.out))
}

var errNoLine = errors.New("it is behind NAT, and has no connection to a machine that relays")

// Dial connects to a node behind NAT. Errors: as of rpc.Network.
func (h *Hub) Dial(ctx context.Context, node honeyant.NodeID, p rpc.Proto) (rpc.Conn, error) {
	const op = "nat.Dial"
	port, ok := h.o.Port.(rpc.Tunneler)
	if !ok {
		return nil, honeyant.E(op, honeyant.Unavailable, node.String(), errors.ErrUnsupported)
	}
	s, err := h.firstWay(ctx, node, h.ways(node))
	if err != nil {
		return nil, honeyant.E(op, honeyant.Unavailable, node.String(), err)
	}
	if via := s.Peer(); via != node {
		h.mu.Lock()
		h.last[node] = via
		h.mu.Unlock()
	}
	return port.DialOver(ctx, s, node, p)
}

// ways lists who may ring a node, the likeliest first. This node itself is, if it has the line.
func (h *Hub) ways(node honeyant.NodeID) (ways []honeyant.NodeID) {
	m, hidden := h.o.Map(), h.hidden()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.in[node] != nil {
		ways = append(ways, h.o.Self)
	}
	if m == nil {
		return ways
	}
	relays := slices.DeleteFunc(slices.Clone(m.Nodes), func(n honeyant.Node) bool {
		return n.ID == node || n.ID == h.o.Self || n.State == honeyant.NodeRemoved || h.out[n.ID] == nil && (hidden || n.BehindNAT())
	})
	rank := func(n honeyant.Node) int {
		switch {
		case n.State != honeyant.NodeUp:
			return 3
		case n.ID == h.last[node]:
			return 0
		case serves(m, n):
			return 1
		}
		return 2
	}
	slices.SortStableFunc(relays, func(a, b honeyant.Node) int { return rank(a) - rank(b) })
	for _, n := range relays {
		ways = append(ways, n.ID)
	}
	return ways
}

// firstWay tries the ways one after another, the next one as soon as one fails or takes long.
func (h *Hub) firstWay(ctx context.Context, node honeyant.NodeID, ways []honeyant.NodeID) (won *stream, err error) {
	type result struct {
		s   *stream
		err error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results, running := make(chan result), 0
	for running > 0 || len(ways) > 0 && ctx.Err() == nil {
		var slow <-chan time.Time
		if len(ways) > 0 && ctx.Err() == nil {
			via := ways[0]
			ways, running, slow = ways[1:], running+1, time.After(nextWay)
			go func() {
				s, err := h.through(ctx, via, node)
				results <- result{s, err}
			}()
		}
		select {
		case <-slow:
		case r := <-results:
			switch running--; {
			case r.err != nil:
				err = cmp.Or(err, r.err)
			case won == nil:
				won = r.s
				cancel()
			default:
				r.s.Close()
			}
		}
	}
	if won != nil {
		return won, nil
	}
	return nil, cmp.Or(err, ctx.Err(), errNoLine)
}

// through returns a stream to a node that via has rung.
func (h *Hub) through(ctx context.Context, via, node honeyant.NodeID) (*stream, error) {
	if via == h.o.Self {
		return h.ring(ctx, node)
	}
	conn, err := h.open(ctx, via, request{kindRelay, uint64(node)})
	if err != nil {
		return nil, fmt.Errorf("relay %s: %w", via, err)
	}
	var reply [1]byte
	err = within(ctx, conn, func() error {
		_, err := io.ReadFull(conn, reply[:])
		return err
	})
	switch {
	case err != nil:
	case reply[0] == replyReady:
		return h.newStream(conn, node), nil
	case reply[0] == replyBusy:
		err = errBusy
	default:
		err = errNoLine
	}
	conn.Close()
	return nil, fmt.Errorf("relay %s: %w", via, err)
}

// open connects to a member's port and sends a request.
func (h *Hub) open(ctx context.Context, to honeyant.NodeID, req request) (rpc.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, setUpWait)
	defer cancel()
	n, _ := h.o.Map().Node(to)
	conn, err := h.o.Book.Dial(ctx, h.o.Port, n.Address, to, rpc.ProtoRelay)
	if err != nil {
		return nil, err
	}
	if err := within(ctx, conn, func() error { return req.write(conn) }); err != nil {
		return nil, err
	}
	return conn, nil
}

// within runs one step on a connection, and closes that if the step fails or takes too long.
func within(ctx context.Context, conn rpc.Conn, step func() error) error {
	ctx, cancel := context.WithTimeout(ctx, setUpWait)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	err := step()
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		conn.Close()
	}
	return err
}

// serves reports whether others depend on a machine. Only such machines are examined.
func serves(m *honeyant.Map, n honeyant.Node) bool {
	return n.Role != honeyant.RoleNone ||
		slices.ContainsFunc(m.Stores, func(s honeyant.Store) bool { return s.Node == n.ID && s.State != honeyant.StoreRemoved })
}
