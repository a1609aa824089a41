package replica

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/storage/chunk"
)

// Server serves this process's stores over rpc.ProtoChunk.
type Server struct {
	c     *Client // forwards and pulls
	o     Options
	reads chan struct{}
	pulls chan struct{}
	puts  [maxHops + 1]chan struct{} // slots, by the number of hops that follow [P5]

	proxied *semaphore.Weighted // the bytes on their way between clients and buckets
}

// NewServer returns a server for c's local stores.
func NewServer(c *Client) *Server {
	s := &Server{c: c, o: c.o, reads: make(chan struct{}, c.o.Streams), pulls: make(chan struct{}, max(c.o.Streams/4, CopiesAtOnce))}
	s.proxied = semaphore.NewWeighted(proxyMemory)
	for i := range s.puts {
		n := c.o.Streams
		if i > 0 {
			n = max(n/2, 1) // each holds three frames: received, waiting, being sent
		}
		s.puts[i] = make(chan struct{}, n)
	}
	return s
}

// Serve handles the connections that l accepts until ctx ends. It then closes l and all streams,
// waits for their handlers, and returns nil.
func (s *Server) Serve(ctx context.Context, l rpc.Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(ctx, func() { l.Close() })
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	defer cancel()
	for {
		conn, err := l.Accept()
		if err != nil {
			if ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return nil
			}
			return honeyant.E("replica.Serve", honeyant.Other, "", err)
		}
		wg.Go(func() {
			defer conn.Close()
			end := context.AfterFunc(ctx, func() { conn.Close() })
			defer end()
			err := s.serveStream(ctx, &stream{conn: conn})
			s.o.Log.Debug("chunk stream ended", "peer", conn.Peer(), "error", err)
		})
	}
}

// serveStream answers one request after another.
func (s *Server) serveStream(ctx context.Context, st *stream) error {
	for {
		if err := st.conn.SetReadDeadline(time.Time{}); err != nil {
			return err
		}
		h, err := st.recv()
		if err != nil {
			return err
		}
		if h.kind != msgRequest {
			return corrupt("message %d instead of a request", h.kind)
		}
		b, err := st.payload(h)
		if err != nil {
			return err
		}
		r, err := decodeRequest(b)
		if err != nil {
			return err
		}
		answer := s.answer
		if s.o.Session != nil && honeyant.HasClientRights(s.o.Map(), st.conn.Peer()) {
			answer = s.answerClient
		}
		if err := answer(ctx, st, r); err != nil {
			return err
		}
	}
}

// answer runs one request. An error ends the connection.
func (s *Server) answer(ctx context.Context, st *stream, r *request) error {
	if r.op == opPut {
		return s.put(ctx, st, r)
	}
	if r.op == opCopy && s.c.isBucket(r.store) {
		return s.upload(ctx, st, r)
	}
	store, err := s.store(r)
	if err != nil {
		return s.fault(st, err)
	}
	if r.op == opRead {
		return s.read(ctx, st, r, store)
	}
	if r.op == opReadParts {
		return s.readParts(ctx, st, r, store)
	}
	quiet := s.alive(st)
	var answer []byte
	if r.op >= opLogCreate && r.op <= opLogList {
		answer, err = serveLog(s.o.level(), store, r)
	} else {
		answer, err = s.small(ctx, r, store)
	}
	quiet()
	if err != nil {
		return s.fault(st, err)
	}
	return st.send(msgDone, answer, s.o.Silence)
}

// small runs a request that has a short reply.
func (s *Server) small(ctx context.Context, r *request, store ChunkStore) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, copyTimes*s.o.Patience)
	defer cancel()
	switch r.op {
	case opCopy:
		if err := acquire(ctx, s.pulls, s.o.Patience); err != nil {
			return nil, err
		}
		defer release(s.pulls)
		gen, sum, err := s.c.pull(ctx, r.ref, store)
		return encodeOutcomes(s.o.level(), []outcome{{store: r.store, generation: gen, sum: sum, err: err}}), nil
	case opCopyAll, opVerifyAll, opDeleteAll:
		if err := r.checkBatch(); err != nil {
			return nil, err
		}
		if r.op == opCopyAll {
			if err := acquire(ctx, s.pulls, s.o.Patience); err != nil {
				return nil, err
			}
			defer release(s.pulls)
		}
		all, err := s.c.runBatch(ctx, r, store)
		return encodeOutcomes(s.o.level(), all), err
	case opDelete:
		return nil, store.Delete(ctx, r.chunk, r.generation)
	case opVerify:
		sum, err := store.Verify(ctx, r.chunk, r.generation)
		return s.o.marshal(func(c *wire.Codec) { wire.Sum(c, &sum) }), err
	case opStat:
		info, err := store.Stat(r.chunk, r.generation)
		all := []chunk.Info{info}
		return s.o.marshal(infoFields(&all)), err
	case opBuckets:
		b := store.Buckets()
		all := b[:]
		return s.o.marshal(bucketFields(&all)), nil
	case opBucket:
		if r.first >= chunk.Buckets {
			return nil, honeyant.E("replica.Bucket", honeyant.Invalid, fmt.Sprint(r.first), nil)
		}
		all := store.Bucket(int(r.first))
		return s.o.marshal(infoFields(&all)), nil
	}
	return nil, honeyant.E("replica.Serve", honeyant.Unsupported, fmt.Sprint(r.op), nil)
}

// store returns a request's store if the request is allowed. A node that may have missed the
// removal of a peer serves nobody (rule 33).
func (s *Server) store(r *request) (ChunkStore, error) {
	if err := s.o.Fresh(); err != nil {
		return nil, err
	}
	store, ok := s.o.Local.Store(r.store)
	if !ok {
		return nil, honeyant.E("replica.Serve", honeyant.Unavailable, r.store.String(), errors.New("no such store here"))
	}
	return store, admit(store, r.incarnation)
}

func (s *Server) fault(st *stream, err error) error {
	return st.send(msgFault, rpc.EncodeError(err), s.o.Silence)
}

// read sends the requested frames, one batch at a time.
func (s *Server) read(ctx context.Context, st *stream, r *request, store ChunkStore) error {
	if err := acquire(ctx, s.reads, s.o.Patience); err != nil {
		return s.fault(st, err)
	}
	defer release(s.reads)
	if e, ok := store.(expecter); ok && r.length > framesAtOnce {
		e.Expect(r.chunk, r.generation, r.first, r.length)
	}
	buf := readPool.Get().(*[readBatch]byte)
	defer readPool.Put(buf)
	for n, left := r.first, r.length; left > 0; {
		got, err := store.ReadFrames(r.chunk, r.generation, n, buf[:min(left, readBatch/honeyant.FrameSize)*honeyant.FrameSize])
		if err == nil && got.N == 0 {
			err = honeyant.E("replica.Read", honeyant.Stale, r.chunk.String(), fmt.Errorf("it has no frame %d", n))
		}
		if err != nil {
			return s.fault(st, err)
		}
		if err := st.sendFrames(n, buf[:got.N], got.CRCs, s.o.Patience); err != nil {
			return err
		}
		n, left = n+uint32(len(got.CRCs)), left-uint32(len(got.CRCs))
	}
	return nil
}

// alive sends msgAlive every quarter of Silence until the returned function is called.
func (s *Server) alive(st *stream) (quiet func()) {
	var mu sync.Mutex
	ended := false
	every := s.o.Silence / 4
	var timer *time.Timer
	mu.Lock()
	defer mu.Unlock()
	timer = time.AfterFunc(every, func() {
		mu.Lock()
		defer mu.Unlock()
		if ended {
			return
		}
		if err := st.sendArg(msgAlive, st.appetite(), nil, s.o.Silence); err != nil {
			st.conn.Close() // also fails the request's own reads and writes
			return
		}
		timer.Reset(every)
	})
	return func() {
		mu.Lock()
		defer mu.Unlock()
		ended = true
		timer.Stop()
	}
}

// acquire waits at most limit for a slot.
func acquire(ctx context.Context, slots chan struct{}, limit time.Duration) error {
	select {
	case slots <- struct{}{}:
		return nil
	default:
	}
	select {
	case slots <- struct{}{}:
		return nil
	case <-time.After(limit):
	case <-ctx.Done():
	}
	return honeyant.E("replica.Serve", honeyant.Unavailable, "", errors.New("too many streams"))
}

func release(slots chan struct{}) { <-slots }
