package nat

import (
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	pingEvery = 500 * time.Millisecond // also keeps the router's mapping alive
	silence   = 2 * time.Second        // as for calls: a dead relay must not cost more than a dead peer

	firstPause = 20 * time.Millisecond // between tries for a line
	mostPause  = time.Second
	longAway   = time.Minute // then, while other lines work, the pause grows to longPause
	longPause  = 15 * time.Second

	mostAnswers = 64 // calls that a node answers at once on one line; more wait
)

// line is the connection over which a member rings a node behind NAT.
type line struct {
	conn  rpc.Conn
	rings chan uint64
	done  chan struct{}
}

func newLine(conn rpc.Conn) *line {
	return &line{conn: conn, rings: make(chan uint64), done: make(chan struct{})}
}

// run sends rings and pings, and passes on what comes, until the line fails or falls silent.
func (l *line) run(ctx context.Context, heard func(number uint64)) error {
	defer context.AfterFunc(ctx, func() { l.conn.Close() })()
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		l.send()
	}()
	for {
		var number uint64
		err := l.conn.SetReadDeadline(time.Now().Add(silence))
		if err == nil {
			err = binary.Read(l.conn, binary.BigEndian, &number)
		}
		if err != nil {
			l.conn.Close()
			close(l.done)
			<-sent
			return err
		}
		heard(number)
	}
}

func (l *line) send() {
	defer l.conn.Close()
	tick := time.NewTicker(pingEvery)
	defer tick.Stop()
	for number := ping; binary.Write(l.conn, binary.BigEndian, number) == nil; {
		select {
		case <-l.done:
			return
		case <-tick.C:
			number = ping
		case number = <-l.rings:
		}
	}
}

// serveLine is the reachable end of a line.
func (h *Hub) serveLine(ctx context.Context, conn rpc.Conn) error {
	peer, l := conn.Peer(), newLine(conn)
	h.mu.Lock()
	old := h.in[peer]
	h.in[peer] = l
	h.mu.Unlock()
	if old != nil {
		old.conn.Close()
	}
	h.o.Book.Answered(peer, honeyant.NAT) // the map may not know it yet
	// Without a line to their relay, this node would not notice when these die with it.
	h.closeStreams(func(s *stream) bool { return s.far == peer && s.Peer() != peer })
	err := l.run(ctx, func(uint64) {})
	h.lose(h.in, peer, l)
	return err
}

// lose forgets a line, and closes the streams with its peer that are silent too. Raft would wait on
// them for much longer.
func (h *Hub) lose(lines map[honeyant.NodeID]*line, peer honeyant.NodeID, l *line) {
	h.mu.Lock()
	if lines[peer] == l {
		delete(lines, peer)
	}
	h.mu.Unlock()
	h.closeStreams(func(s *stream) bool { return s.Peer() == peer && s.heard.age() >= silence/2 })
}

// MapChanged makes the hub look which lines it needs.
func (h *Hub) MapChanged() { wait.Wake(h.wake) }

// hidden reports whether this node needs lines. One that has left its NAT does until the map has
// its address, since the leader may not hear of that otherwise.
func (h *Hub) hidden() bool {
	m := h.o.Map()
	self, ok := m.Node(h.o.Self)
	return ok && (h.o.NAT || self.BehindNAT())
}

// wanted returns the members to which this node needs a line. The map may be wrong about who can be
// reached, so those that have answered at an address count too.
func (h *Hub) wanted() map[honeyant.NodeID]bool {
	if !h.hidden() {
		return nil
	}
	ids, known := map[honeyant.NodeID]bool{}, h.o.Book.Known()
	for _, n := range h.o.Map().Nodes {
		at, met := known[n.ID]
		if n.ID != h.o.Self && n.State != honeyant.NodeRemoved && (!n.BehindNAT() || met && at != honeyant.NAT) {
			ids[n.ID] = true
		}
	}
	return ids
}

// keepLines runs keep for each member that is wanted.
func (h *Hub) keepLines(ctx context.Context) {
	kept := map[honeyant.NodeID]context.CancelFunc{}
	for {
		wanted := h.wanted()
		for id, stop := range kept {
			if !wanted[id] {
				stop()
				delete(kept, id)
			}
		}
		for id := range wanted {
			if kept[id] == nil {
				ctx, stop := context.WithCancel(ctx)
				kept[id] = stop
				h.work.Go(func() { h.keep(ctx, id) })
			}
		}
		var again <-chan time.Time // other nodes stay asleep
		if wanted != nil {
			again = time.After(mostPause)
		}
		select {
		case <-ctx.Done():
			return
		case <-h.wake:
		case <-again:
		}
	}
}

// keep makes a line to a member again and again.
func (h *Hub) keep(ctx context.Context, to honeyant.NodeID) {
	var pause time.Duration
	for lost := time.Now(); wait.For(ctx, pause) == nil; {
		if h.hold(ctx, to) {
			pause, lost = 0, time.Now()
		}
		most := mostPause
		if time.Since(lost) > longAway && len(h.Lines()) > 0 {
			most = longPause
		}
		pause = wait.Next(pause, firstPause, most)
	}
}

// hold is the end of a line behind NAT. It reports whether the line came about.
func (h *Hub) hold(ctx context.Context, to honeyant.NodeID) (worked bool) {
	conn, err := h.open(ctx, to, request{Kind: kindLine})
	if err != nil {
		h.o.Log.Debug("no line", "node", to, "error", err)
		return false
	}
	l, slots := newLine(conn), make(chan struct{}, mostAnswers)
	err = l.run(ctx, func(number uint64) {
		if !worked {
			worked = true
			h.mu.Lock()
			h.out[to] = l
			h.mu.Unlock()
			h.o.Log.Info("this machine is behind NAT, and can now be reached through another", "node", to)
			h.o.Changed()
		}
		if number == ping {
			return
		}
		slots <- struct{}{} // each is free again within setUpWait or a few times that
		h.work.Go(func() {
			defer func() { <-slots }()
			if err := h.answer(ctx, to, number); err != nil {
				h.o.Log.Debug("call not answered", "node", to, "error", err)
			}
		})
	})
	if worked && ctx.Err() == nil {
		h.o.Log.Warn("this machine can no longer be reached through another", "node", to, "error", err)
	}
	if worked {
		h.lose(h.out, to, l)
		h.o.Changed()
	}
	return worked
}

// answer calls a member back, and gives the stream to this node's port.
func (h *Hub) answer(ctx context.Context, to honeyant.NodeID, number uint64) error {
	port, ok := h.o.Port.(rpc.Tunneler)
	if !ok {
		return errors.ErrUnsupported
	}
	conn, err := h.open(ctx, to, request{kindAnswer, number})
	if err != nil {
		return err
	}
	s := h.newStream(conn, 0)
	return within(ctx, s, func() error { return port.AcceptOver(s) })
}

// call is a ring that waits for its answer.
type call struct {
	node   honeyant.NodeID
	answer chan rpc.Conn // capacity 1
}

// ring asks a node to call back over its line to this one.
func (h *Hub) ring(ctx context.Context, node honeyant.NodeID) (*stream, error) {
	ctx, cancel := context.WithTimeout(ctx, setUpWait)
	defer cancel()
	c := &call{node, make(chan rpc.Conn, 1)}
	h.mu.Lock()
	h.rung++
	l, number := h.in[node], h.rung
	h.calls[number] = c
	h.mu.Unlock()
	defer func() {
		h.mu.Lock()
		delete(h.calls, number)
		h.mu.Unlock()
		if len(c.answer) > 0 { // too late
			(<-c.answer).Close()
		}
	}()
	if l == nil {
		return nil, errNoLine
	}
	for rings := l.rings; ; {
		select {
		case rings <- number:
			rings = nil
		case conn := <-c.answer:
			return h.newStream(conn, node), nil
		case <-l.done:
			return nil, errNoLine
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// answered hands a connection to the ring that waits for it.
func (h *Hub) answered(conn rpc.Conn, number uint64) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	c := h.calls[number]
	if c == nil || c.node != conn.Peer() {
		return errors.New("nobody waits for this call")
	}
	delete(h.calls, number)
	c.answer <- conn
	return nil
}
