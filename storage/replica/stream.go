package replica

import (
	"errors"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/storage/chunk"
)

// stream is a connection that carries one request at a time. One goroutine reads from it. mu
// serializes writes, because a timer sends msgAlive.
type stream struct {
	conn rpc.Conn
	in   [headSize]byte

	mu   sync.Mutex // guards out and the order of writes
	out  [4 * headSize]byte
	bufs [8][]byte

	hungry atomic.Bool                // the server is waiting for data
	behind atomic.Pointer[forwarding] // where the server forwards the data; nil: nowhere

	used  bool      // carried a request before
	slot  bool      // holds one of its peer's slots
	since time.Time // when it became idle
}

// send writes one message, with a timeout of limit.
func (s *stream) send(kind messageKind, payload []byte, limit time.Duration) error {
	return s.sendArg(kind, 0, payload, limit)
}

func (s *stream) sendArg(kind messageKind, arg uint32, payload []byte, limit time.Duration) error {
	h := head{length: uint32(len(payload)), kind: kind, arg: arg}
	if len(payload) > 0 {
		h.crc = payloadCRC(payload)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.conn.SetWriteDeadline(time.Now().Add(limit)); err != nil {
		return err
	}
	h.put(s.out[:])
	if len(payload) == 0 {
		_, err := s.conn.Write(s.out[:headSize])
		return err
	}
	return rpc.WriteBuffers(s.conn, s.out[:headSize], payload)
}

// request is send for r. Head and payload share a buffer, and so a TLS record.
func (s *stream) request(level wire.Level, r *request, limit time.Duration) error {
	room := framePool.Get().(*[honeyant.FrameSize]byte)
	defer framePool.Put(room)
	message := level.Append(room[:headSize], r.fields)
	payload := message[headSize:]
	h := head{length: uint32(len(payload)), kind: msgRequest, crc: payloadCRC(payload)}
	h.put(message)
	return s.write(message, limit)
}

// write sends a whole message, with its head.
func (s *stream) write(message []byte, limit time.Duration) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.conn.SetWriteDeadline(time.Now().Add(limit)); err != nil {
		return err
	}
	_, err := s.conn.Write(message)
	return err
}

// framesAtOnce is how many frames are sent per Write: as many as the transport coalesces.
const framesAtOnce = 2

// sendFrames writes data as frames numbered from first. All but the last are honeyant.FrameSize
// long.
func (s *stream) sendFrames(first uint32, data []byte, crcs []uint32, limit time.Duration) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.conn.SetWriteDeadline(time.Now().Add(limit)); err != nil {
		return err
	}
	defer clear(s.bufs[:]) // or an idle stream would keep the whole chunk in memory
	for len(data) > 0 {
		bufs := s.bufs[:0]
		for i := 0; i < framesAtOnce && len(data) > 0; i++ {
			n := min(len(data), honeyant.FrameSize)
			h := head{length: uint32(n), kind: msgData, arg: first, crc: crcs[0]}
			b := s.out[i*headSize : (i+1)*headSize]
			h.put(b)
			bufs = append(bufs, b, data[:n])
			data, crcs, first = data[n:], crcs[1:], first+1
		}
		if err := rpc.WriteBuffers(s.conn, bufs...); err != nil {
			return err
		}
	}
	return nil
}

// recv reads the next message's head.
func (s *stream) recv() (head, error) {
	if _, err := io.ReadFull(s.conn, s.in[:]); err != nil {
		return head{}, err
	}
	return parseHead(s.in[:])
}

// payload reads and verifies the body of a message other than msgData.
func (s *stream) payload(h head) ([]byte, error) {
	if h.length == 0 {
		return nil, nil
	}
	b := make([]byte, h.length)
	if _, err := io.ReadFull(s.conn, b); err != nil {
		return nil, err
	}
	if payloadCRC(b) != h.crc {
		return nil, corrupt("checksum of message %d", h.kind)
	}
	return b, nil
}

// frame reads the body of a msgData into p, which must have its length, and verifies it [P2].
func (s *stream) frame(h head, id honeyant.ChunkID, p []byte) error {
	if _, err := io.ReadFull(s.conn, p); err != nil {
		return err
	}
	if chunk.FrameCRC(id, h.arg, p) != h.crc {
		return honeyant.E("replica.Frame", honeyant.Corrupt, id.String(), errors.New("a frame does not match its checksum"))
	}
	return nil
}

// appetite returns the arg for msgAlive: wantsData if this server or a later hop is waiting for
// data. The delay is then not a store's fault.
func (s *stream) appetite() uint32 {
	if f := s.behind.Load(); s.hungry.Load() || f != nil && f.hungry.Load() {
		return wantsData
	}
	return 0
}

// wait sets the deadline of the following reads to limit from now.
func (s *stream) wait(limit time.Duration) error {
	return s.conn.SetReadDeadline(time.Now().Add(limit))
}

// isTimeout reports whether err is a missed deadline, and not a broken connection.
func isTimeout(err error) bool { return errors.Is(err, os.ErrDeadlineExceeded) }

// expectedFrame returns the length of frame n of a chunk, or 0 past its end.
func expectedFrame(n uint32, length uint32) int {
	at := uint64(n) * honeyant.FrameSize
	if at >= uint64(length) {
		return 0
	}
	return int(min(honeyant.FrameSize, uint64(length)-at))
}

// Buffers are shared by all streams of the process.
var (
	framePool = sync.Pool{New: func() any { return new([honeyant.FrameSize]byte) }}
	readPool  = sync.Pool{New: func() any { return new([readBatch]byte) }}
)

// readBatch is how much a server reads from its disk at once for one stream.
const readBatch = framesAtOnce * honeyant.FrameSize
