// This file carries a command's streams with flow control by credits, since the kernel ends a
// colony's connection whose peer reads nothing for 10 s. A link is always read, buffers one window
// at most, and ends if its peer falls silent.

package remote

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"sync"
	"time"
)

const (
	frameBytes = 64 << 10
	window     = 16 // frames

	pingPace = 2 * time.Second
	// silenceDeadline is how long a peer may send nothing, before it counts as gone.
	silenceDeadline = 20 * time.Second
)

// The kinds of frames. The first two need no credit.
const (
	framePing byte = iota + 1
	frameCredit
	frameRequest
	frameAccepted
	frameData // standard input, or standard output
	frameErrors
	frameEndOfInput
	frameResize
	frameOutcome
)

var (
	errBroken = errors.New("the connection broke")
	errSilent = errors.New("the other side has fallen silent")
	errFrame  = errors.New("the other side does not keep to the protocol")
)

type frame struct {
	kind byte
	body []byte
}

// link is one end of a connection. Many goroutines may send, and one may receive.
type link struct {
	conn    io.ReadWriteCloser
	ctx     context.Context // ends with the link
	end     context.CancelCauseFunc
	arrived chan frame    // closed after the last
	unpaid  chan struct{} // one for each frame that the peer has not taken
	writing sync.Mutex
}

// newLink owns conn, and closes it when ctx ends.
func newLink(ctx context.Context, conn io.ReadWriteCloser) *link {
	l := &link{conn: conn, arrived: make(chan frame, window), unpaid: make(chan struct{}, window)}
	l.ctx, l.end = context.WithCancelCause(ctx)
	context.AfterFunc(l.ctx, func() { conn.Close() })
	go func() {
		l.end(l.read())
		close(l.arrived)
	}()
	go l.ping()
	return l
}

func (l *link) close() { l.end(errBroken) }

func (l *link) read() error {
	silent := time.AfterFunc(silenceDeadline, func() { l.end(errSilent) })
	defer silent.Stop()
	in := bufio.NewReader(l.conn)
	for {
		f, err := readFrame(in)
		if err != nil {
			return err
		}
		silent.Reset(silenceDeadline)
		switch {
		case f.kind == framePing:
		case f.kind == frameCredit && len(l.unpaid) > 0:
			<-l.unpaid
		case f.kind == frameCredit, len(l.arrived) == window:
			return errFrame
		default:
			l.arrived <- f
		}
	}
}

func readFrame(in io.Reader) (frame, error) {
	var head [5]byte
	if _, err := io.ReadFull(in, head[:]); err != nil {
		return frame{}, errBroken
	}
	size := binary.BigEndian.Uint32(head[1:])
	if size > frameBytes {
		return frame{}, errFrame
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(in, body); err != nil {
		return frame{}, errBroken
	}
	return frame{head[0], body}, nil
}

func (l *link) ping() {
	tick := time.NewTicker(pingPace)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			_ = l.write(framePing, nil) // the reader notices
		case <-l.ctx.Done():
			return
		}
	}
}

func (l *link) write(kind byte, body []byte) error {
	whole := binary.BigEndian.AppendUint32([]byte{kind}, uint32(len(body)))
	whole = append(whole, body...)
	l.writing.Lock()
	defer l.writing.Unlock()
	if _, err := l.conn.Write(whole); err != nil {
		return errBroken
	}
	return nil
}

// send waits for credit for as long as the peer lives.
func (l *link) send(kind byte, body []byte) error {
	select {
	case l.unpaid <- struct{}{}:
		return l.write(kind, body)
	case <-l.ctx.Done():
		return context.Cause(l.ctx)
	}
}

func (l *link) sendJSON(kind byte, value any) error {
	body, err := json.Marshal(value)
	if err != nil {
		return err
	}
	if len(body) > frameBytes {
		return errors.New("the command is too long; pass it to a shell as input")
	}
	return l.send(kind, body)
}

// receive returns all that has arrived before it returns why the link has ended.
func (l *link) receive() (frame, error) {
	f, open := <-l.arrived
	if !open {
		return f, context.Cause(l.ctx)
	}
	_ = l.write(frameCredit, nil) // the reader notices
	return f, nil
}

// stream writes frames of one kind.
type stream struct {
	link *link
	kind byte
}

func (s stream) Write(p []byte) (written int, _ error) {
	for part := range slices.Chunk(p, frameBytes) {
		if err := s.link.send(s.kind, part); err != nil {
			return written, err
		}
		written += len(part)
	}
	return written, nil
}
