package replica

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
)

// source yields the frames of a chunk that is being sent.
type source interface {
	// next returns one or more whole frames and their CRCs, valid until the next call. It returns
	// io.EOF after the last frame, or another error if the rest will never come.
	next() ([]byte, []uint32, error)
	rewind() bool // starts over; false if that is impossible
	drain()       // discards the rest, so that the producer does not block
}

// memorySource sends from the caller's own memory.
type memorySource struct {
	data []byte
	crcs []uint32
	at   int // the next frame
}

func (m *memorySource) next() ([]byte, []uint32, error) {
	if m.at >= len(m.crcs) {
		return nil, nil, io.EOF
	}
	from, to := m.at, min(m.at+framesAtOnce, len(m.crcs))
	m.at = to
	return m.data[from*honeyant.FrameSize : min(to*honeyant.FrameSize, len(m.data))], m.crcs[from:to], nil
}

func (m *memorySource) rewind() bool { m.at = 0; return true }
func (m *memorySource) drain()       {}

// unknown returns the error for a store that lies past a break in the chain. It may or may not have
// the chunk.
func unknown() error {
	return honeyant.E("replica.Put", honeyant.Interrupted, "", errors.New("the chain broke before it"))
}

// putChain sends a chunk to the first hop, which forwards it to the others, and returns each
// store's outcome. If r.eager is set, as for small chunks, it does not wait for msgReady.
func (c *Client) putChain(ctx context.Context, r *request, to []hop, src source) []outcome {
	defer src.drain()
	all := make([]outcome, len(to))
	for i, h := range to {
		all[i] = outcome{store: h.store, err: unknown()}
	}
	req := *r
	req.store, req.hops = to[0].store, to[1:]
	p := c.peer(to[0].node)
	get := c.get
	if _, passing := src.(*forwarding); passing {
		get = c.connect
	}
	for attempt := 0; ; attempt++ {
		s, err := get(ctx, p, to[0].address, attempt > 0, c.o.Silence)
		if err != nil {
			c.gaveUp(ctx, p)
			all[0].err = err
			return all
		}
		reused := s.used
		stop := context.AfterFunc(ctx, func() { s.conn.Close() })
		got, begun, err := c.putStream(s, p.node, &req, src)
		cut := !stop()
		c.put(p, s, err == nil && !cut)
		if err == nil {
			p.answered(0)
			merge(all, got)
			return all
		}
		if reused && !begun && attempt == 0 && !isTimeout(err) && ctx.Err() == nil && src.rewind() {
			continue // the connection broke while it was idle
		}
		var remote remoteError
		if errors.As(err, &remote) {
			all[0].err = remote.error
			return all
		}
		c.gaveUp(ctx, p)
		all[0].err = unavailable("replica.Put", p.node, eof(err))
		return all
	}
}

// merge copies the outcomes that the first hop reported into all.
func merge(all, got []outcome) {
	for i := range all {
		for _, g := range got {
			if g.store == all[i].store {
				all[i] = g
			}
		}
	}
}

// putStream runs one put on a stream. begun reports that the put must not be retried on a new
// connection: the server has replied, or frames that cannot be replayed were sent.
func (c *Client) putStream(s *stream, node honeyant.NodeID, r *request, src source) (all []outcome, begun bool, err error) {
	// A chain takes longer, because each hop adds its own timeouts for the next.
	p := newPatience(c.patienceWith(r.store) + time.Duration(len(r.hops))*2*c.o.Silence)
	p.from, _ = src.(*forwarding)
	if err := s.request(c.o.level(), r, c.o.Silence); err != nil {
		return nil, false, err
	}
	if !r.eager {
		kind, b, err := c.await(s, node, p)
		if err != nil {
			return nil, false, err
		}
		if kind == msgDone { // refused before any data
			all, err = decodeOutcomes(b, node)
			return all, true, err
		}
	}
	type answer struct {
		body []byte
		err  error
	}
	answered := make(chan answer, 1)
	listen := func() {
		kind, b, err := c.await(s, node, p)
		if err == nil && kind != msgDone {
			err = corrupt("ready for what was sent")
		}
		if err != nil {
			s.conn.Close() // unblocks a Write
		}
		answered <- answer{b, err}
	}
	// Only a concurrent reader notices silence while a Write blocks. Start it after a delay, since
	// most chunks are sent by then.
	beside := time.AfterFunc(c.o.Silence/16, listen)
	sendErr := c.sendAll(s, src, p.limit)
	if sendErr != nil {
		s.conn.Close()
	}
	if beside.Stop() {
		listen()
	}
	a := <-answered
	if isTimeout(a.err) || sendErr == nil {
		sendErr = a.err // the send error is only a consequence of this one
	}
	if sendErr != nil {
		return nil, !r.eager, sendErr
	}
	all, err = decodeOutcomes(a.body, node)
	return all, true, err
}

// sendAll sends all frames of src. limit applies to each write.
func (c *Client) sendAll(s *stream, src source, limit time.Duration) error {
	first := uint32(0)
	for {
		data, crcs, err := src.next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if err := s.sendFrames(first, data, crcs, limit); err != nil {
			return err
		}
		first += uint32(len(crcs))
	}
}

func faultOf(b []byte, node honeyant.NodeID) error { return rpc.DecodeError(b, node) }
