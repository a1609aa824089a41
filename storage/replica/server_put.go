package replica

import (
	"context"
	"errors"
	"io"
	"sync/atomic"

	"github.com/honeyant/honeyant"
)

// aheadFrames is how many frames a hop queues for the next hop, besides the one being sent.
const aheadFrames = 1

// put writes a chunk to a local store and forwards it along the chain. A failure of any one store
// is reported in the reply and does not affect the others [P3]. An error from put ends the
// connection.
func (s *Server) put(ctx context.Context, st *stream, r *request) error {
	quiet := s.alive(st)
	defer quiet()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	own := outcome{store: r.store}
	w, err := s.begin(ctx, r)
	if err == nil {
		defer release(s.puts[len(r.hops)])
		defer w.Abort()
	} else {
		own.err, w = err, nil
	}
	if own.err != nil && len(r.hops) == 0 && !r.eager {
		quiet()
		return st.send(msgDone, encodeOutcomes(s.o.level(), []outcome{own}), s.o.Silence)
	}
	if !r.eager {
		if err := st.send(msgReady, nil, s.o.Silence); err != nil {
			return err
		}
	}
	f := s.forward(ctx, r)
	st.behind.Store(f)
	defer st.behind.Store(nil)
	if err := s.receive(st, r, w, &own, f); err != nil {
		cancel() // first, so that the next hop is not marked as silent
		f.abort()
		<-f.done
		return err
	}
	f.end()
	if own.err == nil {
		commit, cancel := context.WithTimeout(ctx, s.o.Patience)
		own.generation, own.sum, own.err = w.Commit(commit)
		cancel()
	}
	<-f.done
	quiet()
	return st.send(msgDone, encodeOutcomes(s.o.level(), append([]outcome{own}, f.outcomes...)), s.o.Silence)
}

// begin takes a put slot and creates the chunk in its store. On success the caller must release the
// slot.
func (s *Server) begin(ctx context.Context, r *request) (Writer, error) {
	store, err := s.store(r)
	if err != nil {
		return nil, err
	}
	if err := acquire(ctx, s.puts[len(r.hops)], s.o.Patience); err != nil {
		return nil, err
	}
	w, err := store.Create(r.chunk, r.length)
	if err != nil {
		release(s.puts[len(r.hops)])
	}
	return w, err
}

// receive reads the frames, writes them to w and passes them to f. Errors of the local store go to
// own.
func (s *Server) receive(st *stream, r *request, w Writer, own *outcome, f *forwarding) error {
	relay, _ := w.(relayer)
	for n := uint32(0); ; n++ {
		size := expectedFrame(n, r.length)
		if size == 0 {
			return nil
		}
		if err := st.wait(s.o.Patience); err != nil {
			return err
		}
		st.hungry.Store(true)
		h, err := st.recv()
		if err != nil {
			return err
		}
		if h.kind != msgData || h.arg != n || int(h.length) > size || h.length == 0 {
			return corrupt("message %d, frame %d of %d bytes; frame %d of %d bytes is due", h.kind, h.arg, h.length, n, size)
		}
		buf := framePool.Get().(*[honeyant.FrameSize]byte)
		data := buf[:h.length]
		compressed := len(data) < size
		if own.err != nil && !compressed {
			err = st.frame(h, r.chunk, data)
			st.hungry.Store(false)
		} else if _, err = io.ReadFull(st.conn, data); err == nil {
			st.hungry.Store(false)
			// If this disk hangs, the next hop waits for data. Do not report that as a slow link.
			st.behind.Store(nil)
			switch {
			case own.err != nil: // the next store verifies it
			case relay != nil:
				data, own.err = relay.RelayFrame(data, h.crc)
			default:
				own.err = w.WriteFrame(data, h.crc) // verifies the CRC
			}
			st.behind.Store(f)
			if errors.Is(own.err, honeyant.Corrupt) {
				err = own.err // damaged in transit: do not forward it
			}
		}
		if err != nil {
			framePool.Put(buf)
			return err
		}
		f.give(heldFrame{buf: buf, size: len(data), crc: h.crc})
	}
}

// heldFrame is a received frame that waits to be forwarded.
type heldFrame struct {
	buf  *[honeyant.FrameSize]byte
	size int
	crc  uint32
}

// forwarding passes the frames that a hop receives to the next hop. It is the source of that put.
type forwarding struct {
	frames   chan heldFrame // bounded, to limit memory [P5]
	done     chan struct{}  // closed when outcomes is complete
	hungry   atomic.Bool    // the next hop, or a later one, is waiting for data
	outcomes []outcome
	aborted  bool // set before frames is closed

	taken bool // a frame went to the sender
	last  heldFrame
	crc   [1]uint32
}

// forward starts sending to the hops that follow, if there are any.
func (s *Server) forward(ctx context.Context, r *request) *forwarding {
	f := &forwarding{done: make(chan struct{})}
	if len(r.hops) == 0 {
		close(f.done)
		return f
	}
	f.frames = make(chan heldFrame, aheadFrames)
	next := request{op: opPut, incarnation: r.incarnation, chunk: r.chunk, length: r.length}
	go func() { // put waits for done
		defer close(f.done)
		f.outcomes = s.c.putChain(ctx, &next, r.hops, f)
		f.hungry.Store(false)
	}()
	return f
}

// give queues a frame for forwarding, and takes ownership of its buffer.
func (f *forwarding) give(h heldFrame) {
	if f.frames == nil {
		framePool.Put(h.buf)
		return
	}
	f.frames <- h // sendAll, and then drain, receive until it is closed
}

// end signals that all frames were given.
func (f *forwarding) end() {
	if f.frames != nil {
		close(f.frames)
	}
}

// abort signals that the remaining frames will not come.
func (f *forwarding) abort() {
	f.aborted = true
	f.end()
}

func (f *forwarding) next() ([]byte, []uint32, error) {
	f.free()
	h, ok := <-f.frames
	if !ok {
		if f.aborted {
			return nil, nil, errors.New("the sender broke off")
		}
		return nil, nil, io.EOF
	}
	f.taken, f.last, f.crc[0] = true, h, h.crc
	return h.buf[:h.size], f.crc[:], nil
}

// free returns the last frame's buffer to the pool.
func (f *forwarding) free() {
	if f.last.buf != nil {
		framePool.Put(f.last.buf)
		f.last.buf = nil
	}
}

func (f *forwarding) rewind() bool { return !f.taken }

func (f *forwarding) drain() {
	f.free()
	for h := range f.frames {
		framePool.Put(h.buf)
	}
}
