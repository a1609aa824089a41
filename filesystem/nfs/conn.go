package nfs

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/honeyant/honeyant/internal/syncx"
)

const (
	// recordDeadline bounds sending a record, and receiving one that has begun.
	recordDeadline = 30 * time.Second
	// idleDeadline ends a connection that has been silent for longer than any live client is.
	idleDeadline = 6 * time.Minute
	// idleDeadline40 is that for NFS 4.0, where a paused player is silent. TCP's keep-alive finds
	// the machines that are gone.
	idleDeadline40 = 12 * time.Hour
	// workerIdle is how long a worker keeps its stack for the next call.
	workerIdle = 5 * time.Second

	lastFragment = 1 << 31
)

var errRecord = errors.New("not an RPC record of at most 1 MiB")

// conn is one TCP connection. Its calls run in parallel.
type conn struct {
	s        *Server
	raw      net.Conn
	listener string
	peer     netip.AddrPort
	ctx      context.Context // ends with the connection
	cancel   context.CancelFunc

	requests, replies budget
	workers           *semaphore.Weighted

	// Only the first record of a connection changes these.
	stream    net.Conn
	r         *bufio.Reader
	encrypted bool

	sending syncx.Turn
	pending sync.Map // xid of a callback: chan []byte

	client  atomic.Pointer[client] // of NFS 4.0, that used it last
	checked [128]atomic.Uint64     // directories that notShutIn has passed
}

// request is a call that has been received.
type request struct {
	buf  *buffer
	data []byte
	// Large requests are writes, which the volume stores best in the order of their arrival. Each
	// waits for after, and closes taken when the volume has its bytes. Both may be nil.
	after, taken chan struct{}
}

func (r *request) letNextWrite() {
	if r.taken != nil {
		close(r.taken)
		r.taken = nil
	}
}

func (s *Server) accept(nc net.Conn, listener string) {
	peer, _ := netip.ParseAddrPort(nc.RemoteAddr().String()) // no export lists the zero address
	share := s.o.connMemory()
	c := &conn{
		s: s, raw: nc, stream: nc, listener: listener, peer: netip.AddrPortFrom(peer.Addr().Unmap().WithZone(""), peer.Port()),
		requests: budget{semaphore.NewWeighted(share), s.requests}, replies: budget{semaphore.NewWeighted(share), s.replies},
		sending: syncx.New(1), workers: semaphore.NewWeighted(maxSlots + 2),
	}
	c.ctx, c.cancel = context.WithCancel(s.ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case !slices.ContainsFunc(*s.exports.Load(), c.listed):
		s.warn("NFS: refused a client: its address is not in --to, or its port is above 1023 (see --any-port)", "from", c.peer)
		c.close()
	case s.ctx.Err() != nil || s.full("connections", len(s.conns), memoryPerConn):
		c.close()
	default:
		s.conns[c] = struct{}{}
		s.start(func() {
			s.o.Log.Debug("NFS: connection ended", "from", c.peer, "reason", c.serve())
			c.close()
			s.mu.Lock()
			defer s.mu.Unlock()
			delete(s.conns, c)
		})
	}
}

func (c *conn) close() {
	_ = c.raw.Close() // it may be closed already
	c.cancel()
}

func (c *conn) serve() error {
	c.r = bufio.NewReaderSize(c.stream, overhead)
	var lastWrite chan struct{}
	for first := true; ; first = false {
		r, err := c.receive()
		switch {
		case err != nil:
		case binary.BigEndian.Uint32(r.data[4:]) == rpcReply:
			c.deliver(r.data)
		case first && c.offersTLS(r.data) != nil:
			err = c.startTLS(r.data)
		default:
			if len(r.data) > overhead {
				r.after, r.taken = lastWrite, make(chan struct{})
				lastWrite = r.taken
			}
			if err = c.dispatch(r); err == nil {
				continue
			}
		}
		r.buf.free()
		if err != nil {
			return err
		}
	}
}

// receive reads one record (RFC 5531, section 11). The caller frees its buffer, also on an error.
func (c *conn) receive() (r request, err error) {
	idle := idleDeadline
	if c.client.Load() != nil {
		idle = idleDeadline40
	}
	_ = c.raw.SetReadDeadline(time.Now().Add(idle)) // if it is closed, reading says so
	for last := false; !last; {
		var head [4]byte
		if _, err := io.ReadFull(c.r, head[:]); err != nil {
			return r, err
		}
		mark := binary.BigEndian.Uint32(head[:])
		last = mark&lastFragment != 0
		have, n := len(r.data), int(mark&^lastFragment)
		if n > maxRecord-have || last && have+n < 8 {
			return r, errRecord
		}
		if r.buf == nil {
			size := n
			if !last {
				size = maxRecord
			}
			if r.buf, err = c.requests.take(c.ctx, size); err != nil {
				return r, err
			}
			_ = c.raw.SetReadDeadline(time.Now().Add(recordDeadline))
		}
		r.data = r.buf.b[:have+n]
		if _, err := io.ReadFull(c.r, r.data[have:]); err != nil {
			return r, err
		}
	}
	return r, nil
}

// dispatch hands a request to an idle worker, or to a new one.
func (c *conn) dispatch(r request) error {
	if err := c.workers.Acquire(c.ctx, 1); err != nil {
		return err
	}
	select {
	case c.s.work <- job{c, r}:
		return nil
	default:
	}
	select {
	case c.s.work <- job{c, r}:
	case c.s.workers <- struct{}{}:
		c.s.jobs.Go(func() { c.s.runWorker(job{c, r}) })
	case <-c.ctx.Done():
		return c.ctx.Err()
	}
	return nil
}

type job struct {
	conn *conn
	request
}

// runWorker answers calls until none has come for a while. A new goroutine for each call would
// spend much of its time growing its stack.
func (s *Server) runWorker(j job) {
	defer s.workers.Give()
	idle := time.NewTimer(workerIdle)
	defer idle.Stop()
	scratch := make([]byte, 0, maxCached)
	for {
		j.conn.answer(j.request, scratch)
		j.conn.workers.Release(1)
		idle.Reset(workerIdle)
		select {
		case j = <-s.work:
		case <-idle.C:
			return
		case <-s.ctx.Done():
			return
		}
	}
}

// send writes a record whose first word is left for the mark. An error ends the connection.
func (c *conn) send(e encoder) {
	e.fill(0, lastFragment|uint32(len(e.b)-4))
	c.sending <- struct{}{} // whoever has it has a deadline
	defer c.sending.Give()
	_ = c.raw.SetWriteDeadline(time.Now().Add(recordDeadline)) // if it is closed, writing says so
	if _, err := c.stream.Write(e.b); err != nil {
		c.close()
	}
}

// offersTLS returns a configuration if the record asks for TLS and an export has it.
func (c *conn) offersTLS(record []byte) *tls.Config {
	if h, err := decodeHeader(&decoder{record}); err != nil || h.flavor != authTLS || h.procedure != procNull {
		return nil
	}
	for _, e := range *c.s.exports.Load() {
		if e.TLS != nil && c.listed(e) {
			return e.TLS
		}
	}
	return nil
}

func (c *conn) startTLS(probe []byte) error {
	config := c.offersTLS(probe).Clone()
	if config == nil || c.r.Buffered() > 0 {
		return errRecord
	}
	config.MinVersion, config.NextProtos, config.SessionTicketsDisabled = tls.VersionTLS13, []string{"sunrpc"}, true
	var e encoder
	e.words(0, binary.BigEndian.Uint32(probe), rpcReply, rpcAccepted, authNone)
	e.string("STARTTLS")
	e.uint32(rpcSuccess)
	c.send(e)
	secure := tls.Server(c.raw, config)
	c.stream, c.encrypted = secure, true
	c.r.Reset(secure)
	return secure.Handshake() // within the deadlines of the probe and its reply
}
