// This file implements one forwarded connection, with flow control by credits. Credit returns only
// when the local socket has taken the bytes, so a daemon buffers at most one window and its loan.

package forward

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
)

// drainDeadline is how long the last bytes of a broken connection may take to arrive. They are
// often the server's reason.
const drainDeadline = 5 * time.Second

var errReset = errors.New("the connection was reset")

type stream struct {
	link   *link
	id     uint32
	ctx    context.Context
	cancel context.CancelCauseFunc

	opened   chan struct{} // closed when the owner has connected
	credited chan struct{} // 1: wakes send
	arrived  chan struct{} // 1: wakes deliver

	mu      sync.Mutex // guards all below
	local   Conn       // nil before carry
	credit  int        // that this end has
	granted int        // that the other end has
	owed    int        // delivered, and not granted again yet
	loan    loan       // of what this end receives
	queue   [][]byte   // in blocks, of which all but the last are full
	writing bool       // deliver has taken one of them
	ended   bool       // the other end sends no more
	reset   bool       // nor does it receive
}

func newStream(l *link, id uint32) *stream {
	s := &stream{link: l, id: id, credit: window, granted: window, loan: loan{fund: l.fund},
		opened: make(chan struct{}), credited: make(chan struct{}, 1), arrived: make(chan struct{}, 1)}
	s.ctx, s.cancel = context.WithCancelCause(l.ctx)
	return s
}

func (s *stream) abort() { s.refuse(errReset) }

// refuse ends the stream, and tells the other end why.
func (s *stream) refuse(why error) {
	s.cancel(why)
	s.link.remove(s)
	s.link.post(kindReset, s.id, []byte(why.Error()))
}

// receive is called by the link's reader.
func (s *stream) receive(f frame) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case f.kind == kindPing || s.reset:
	case f.kind == kindData && !s.ended && len(f.payload) <= s.granted:
		s.granted -= len(f.payload)
		s.take(f.payload)
	case f.kind == kindOpened && !wait.Over(s.opened):
		close(s.opened)
	case f.kind == kindCredit && len(f.payload) == 4 && binary.BigEndian.Uint32(f.payload) <= uint32(window+mostLoan-s.credit):
		s.credit += int(binary.BigEndian.Uint32(f.payload))
		wait.Wake(s.credited)
	case f.kind == kindReturn && len(f.payload) == 4 && binary.BigEndian.Uint32(f.payload) <= uint32(s.granted):
		s.takeBack(int(binary.BigEndian.Uint32(f.payload)))
	case f.kind == kindEnd:
		s.ended = true
		wait.Wake(s.arrived)
	case f.kind == kindReset && s.drained() && string(f.payload) == busyReason:
		s.cancel(fmt.Errorf("the other machine has %w", errBusy))
	case f.kind == kindReset && s.drained():
		s.cancel(fmt.Errorf("the other machine says: %.200q", f.payload))
	case f.kind == kindReset:
		s.reset = true
		s.cancelSoon()
	default:
		return fmt.Errorf("a frame of kind %d and %d bytes breaks the rules", f.kind, len(f.payload))
	}
	return nil
}

func (s *stream) drained() bool { return len(s.queue) == 0 && !s.writing }

func (s *stream) cancelSoon() { time.AfterFunc(drainDeadline, func() { s.cancel(errReset) }) }

// take hands bytes straight to the socket if it can, which spares a query a change of goroutine.
// s.mu is held.
func (s *stream) take(p []byte) {
	if s.local != nil && s.drained() {
		n := s.local.TryWrite(p)
		s.grant(n)
		p = p[n:]
	}
	for len(p) > 0 {
		if len(s.queue) == 0 || len(s.queue[len(s.queue)-1]) == frameBytes {
			s.queue = append(s.queue, blocks.Get().(*block)[:0])
		}
		last := &s.queue[len(s.queue)-1]
		n := min(len(p), frameBytes-len(*last))
		*last, p = append(*last, p[:n]...), p[n:]
		wait.Wake(s.arrived)
	}
}

// grant returns credit in batches. s.mu is held.
func (s *stream) grant(n int) {
	s.owed += n
	s.loan.delivered += n
	if s.owed < window/4 {
		return
	}
	s.loan.measure(time.Duration(s.link.trip.Load()))
	credit := s.loan.adjust(s.owed)
	s.granted, s.owed = s.granted+credit, 0
	if credit > 0 {
		s.link.post(kindCredit, s.id, binary.BigEndian.AppendUint32(nil, uint32(credit)))
	}
}

// returnSpare gives up the credit beyond a window. Otherwise the idle connections of a pool would
// keep the other end's fund.
func (s *stream) returnSpare() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.credit > window {
		s.link.post(kindReturn, s.id, binary.BigEndian.AppendUint32(nil, uint32(s.credit-window)))
		s.credit = window
	}
}

// takeBack owes the sender what exceeds the loan, which may have shrunk meanwhile. s.mu is held.
func (s *stream) takeBack(n int) {
	s.granted -= n
	s.owed += n - s.loan.repay(n)
	s.loan.wanted = min(s.loan.wanted, s.loan.bytes)
	s.grant(0)
}

// settle ends the loan for good: later frames are skipped.
func (s *stream) settle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reset, s.queue = true, nil
	s.loan.repay(s.loan.bytes)
}

func (s *stream) carry(ctx context.Context, local Conn) {
	s.mu.Lock()
	s.local = local
	s.mu.Unlock()
	defer s.settle()
	defer context.AfterFunc(ctx, func() { s.cancel(errReset) })()
	spare := context.AfterFunc(s.ctx, local.Abort)
	delivered := make(chan error, 1)
	go func() {
		err := s.deliver(local)
		if err != nil { // the program may have answered before it left
			s.cancelSoon()
		}
		delivered <- err
	}()
	err := s.send(local)
	if err != nil {
		s.cancel(err)
	}
	if errors.Join(err, <-delivered) != nil {
		s.abort()
		return
	}
	spare()
	local.Close()
	s.link.remove(s)
	s.cancel(nil)
}

// send passes on what the local program writes, up to its end.
func (s *stream) send(local Conn) error {
	buf := blocks.Get().(*block)
	defer blocks.Put(buf)
	for {
		most, err := s.awaitCredit()
		if err != nil {
			return err
		}
		n, err := local.Read(buf[headerBytes:min(headerBytes+most, frameBytes)])
		if n > 0 {
			s.mu.Lock()
			s.credit -= n
			s.mu.Unlock()
			putHeader(buf[:headerBytes+n], kindData, s.id)
			if err := s.link.send(buf[:headerBytes+n]); err != nil {
				return err
			}
		}
		switch {
		case err == io.EOF:
			return s.link.send(appendFrame(buf[:0], kindEnd, s.id, nil))
		case err != nil:
			return err
		}
	}
}

func (s *stream) awaitCredit() (int, error) {
	for {
		s.mu.Lock()
		credit := s.credit
		s.mu.Unlock()
		if credit > 0 {
			return credit, nil
		}
		select {
		case <-s.credited:
		case <-s.ctx.Done():
			return 0, context.Cause(s.ctx)
		}
	}
}

// deliver writes the queue to the local program, and then the end.
func (s *stream) deliver(local Conn) error {
	for written := 0; ; {
		next, ended, reset := s.next(written)
		written = len(next)
		switch {
		case next != nil:
			_, err := local.Write(next)
			blocks.Put((*block)(next[:frameBytes]))
			if err != nil {
				return err
			}
		case reset:
			s.cancel(errReset)
			return errReset
		case ended:
			return local.CloseWrite()
		default:
			select {
			case <-s.arrived:
			case <-s.ctx.Done():
				return context.Cause(s.ctx)
			}
		}
	}
}

// next notes that a block was written, and takes the next one, if there is one.
func (s *stream) next(written int) (next []byte, ended, reset bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.grant(written)
	s.writing = len(s.queue) > 0
	if s.writing {
		next, s.queue[0] = s.queue[0], nil
		s.queue = s.queue[1:]
	}
	return next, s.ended, s.reset
}
