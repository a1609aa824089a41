// This file multiplexes all forwarded connections between two machines over one TLS link, which
// carries nothing else. Its reader waits only for the link, so an unread connection delays no
// other, and silence means that the peer is gone.

package forward

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
)

const (
	// silentPulses end a link: before another machine can take a service over, but not at each
	// hiccup. A machine that is paused itself counts none.
	silentPulses = 5
	// idlePulses without a connection end it too, and with it the pings.
	idlePulses = 80
	// echoPulses lie between two measurements of the round trip.
	echoPulses = 8
	// mostPosted bounds the control frames that wait for a peer that does not read.
	mostPosted = 256 << 10
)

// link is one end of a connection between two daemons.
type link struct {
	conn   net.Conn
	ctx    context.Context
	cancel context.CancelCauseFunc
	serve  func(*stream, Route) // nil at the origin
	heard  atomic.Bool          // since the last pulse
	wake   chan struct{}        // 1: something is posted

	fund  *fund
	began time.Time
	trip  atomic.Int64 // the shortest, in ns; 0 before the first echo

	sending chan struct{} // 1: lets the senders take turns in order

	mu      sync.Mutex // guards all below; taken after a stream's
	streams map[uint32]*stream
	last    uint32 // the newest stream
	used    bool   // since the last pulse
	posted  []byte
}

func newLink(ctx context.Context, conn net.Conn, fund *fund, serve func(*stream, Route)) *link {
	l := &link{conn: conn, serve: serve, wake: make(chan struct{}, 1), sending: make(chan struct{}, 1), streams: map[uint32]*stream{},
		fund: fund, began: time.Now()}
	l.ctx, l.cancel = context.WithCancelCause(ctx)
	return l
}

// run returns why the link has ended. Its streams end with it.
func (l *link) run() error {
	var helpers sync.WaitGroup
	defer helpers.Wait()
	helpers.Go(l.sendPosted)
	helpers.Go(func() {
		l.cancel(l.watch())
		l.conn.Close()
	})
	for buf := new(block); l.ctx.Err() == nil; {
		f, err := readFrame(l.conn, buf)
		if err == nil {
			l.heard.Store(true)
			err = l.receive(f)
		}
		if err != nil {
			l.cancel(err)
		}
	}
	return context.Cause(l.ctx)
}

// watch pings, and returns when the link must end.
func (l *link) watch() error {
	l.askEcho()
	for pulse, silent, idle := 1, 0, 0; ; pulse++ {
		select {
		case <-l.ctx.Done():
			return nil
		case <-worker.After(worker.Pulse):
		}
		silent, idle = silent+1, idle+1
		if l.heard.Swap(false) {
			silent = 0
		}
		if l.wasUsed() {
			idle = 0
		}
		switch {
		case silent >= silentPulses:
			return errors.New("the other machine is silent")
		case idle >= idlePulses:
			return errors.New("the link is idle")
		}
		streams := l.all()
		for _, s := range streams {
			s.returnSpare()
		}
		if len(streams) > 0 && pulse%echoPulses == 0 {
			l.askEcho()
		} else {
			l.post(kindPing, 0, nil)
		}
	}
}

func (l *link) all() []*stream {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Collect(maps.Values(l.streams))
}

func (l *link) askEcho() {
	l.post(kindPing, 0, binary.BigEndian.AppendUint64(nil, uint64(time.Since(l.began))))
}

// echo also keeps the link open: the other end may still be delivering a stream that is over here.
func (l *link) echo(stamp []byte) {
	l.mu.Lock()
	l.used = true
	l.mu.Unlock()
	l.post(kindEcho, 0, stamp)
}

// noteEcho keeps the shortest round trip, since the others include the link's own queue.
func (l *link) noteEcho(stamp []byte) {
	trip := int64(time.Since(l.began)) - int64(binary.BigEndian.Uint64(stamp))
	least := l.trip.Load()
	if trip > 0 && (least == 0 || trip < least) {
		l.trip.Store(trip)
	}
}

func (l *link) wasUsed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	used := l.used
	l.used = len(l.streams) > 0
	return used
}

// send waits until the connection has taken the frames.
func (l *link) send(frames []byte) error {
	l.sending <- struct{}{}
	defer func() { <-l.sending }()
	_, err := l.conn.Write(frames)
	if err != nil {
		l.cancel(err)
	}
	return err
}

// post sends a control frame without waiting.
func (l *link) post(k kind, stream uint32, payload []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.posted) > mostPosted {
		l.cancel(errors.New("the other machine does not read"))
		return
	}
	l.posted = appendFrame(l.posted, k, stream, payload)
	wait.Wake(l.wake)
}

func (l *link) sendPosted() {
	for {
		select {
		case <-l.ctx.Done():
			return
		case <-l.wake:
		}
		l.mu.Lock()
		frames := l.posted
		l.posted = nil
		l.mu.Unlock()
		if len(frames) > 0 {
			_ = l.send(frames) // then the link has ended
		}
	}
}

// receive fails for a frame that breaks the rules. One for a stream that has ended does not.
func (l *link) receive(f frame) error {
	l.mu.Lock()
	s := l.streams[f.stream]
	l.mu.Unlock()
	switch {
	case f.kind == kindOpen && l.serve != nil && s == nil && len(f.payload) >= 2:
		l.mu.Lock()
		s = l.add(f.stream)
		l.mu.Unlock()
		l.serve(s, Route{Port: int(binary.BigEndian.Uint16(f.payload)), Path: string(f.payload[2:])})
	case f.kind == kindPing && len(f.payload) == 8:
		l.echo(f.payload)
	case f.kind == kindEcho && len(f.payload) == 8:
		l.noteEcho(f.payload)
	case f.kind == kindOpen || f.kind == kindEcho || f.kind < kindPing || f.kind > kindReturn:
		return fmt.Errorf("an unexpected frame of kind %d", f.kind)
	case s != nil:
		return s.receive(f)
	}
	return nil
}

// add makes a stream. l.mu is held.
func (l *link) add(id uint32) *stream {
	s := newStream(l, id)
	l.streams[id], l.used = s, true
	return s
}

func (l *link) remove(s *stream) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.streams, s.id)
}

// open returns once the other machine has connected to the server.
func (l *link) open(ctx context.Context, r Route) (path, error) {
	payload := append(binary.BigEndian.AppendUint16(nil, uint16(r.Port)), r.Path...)
	if headerBytes+len(payload) > frameBytes {
		return nil, errors.New("the service's path is too long")
	}
	l.mu.Lock()
	for l.last++; l.streams[l.last] != nil; { // the numbers wrap around
		l.last++
	}
	s := l.add(l.last)
	l.mu.Unlock()
	_ = l.send(appendFrame(nil, kindOpen, s.id, payload)) // else the stream has ended too
	select {
	case <-s.opened:
	case <-s.ctx.Done():
	case <-ctx.Done():
	}
	if wait.Over(s.opened) { // even if the server has left at once
		return s, nil
	}
	s.abort()
	return nil, context.Cause(s.ctx)
}
