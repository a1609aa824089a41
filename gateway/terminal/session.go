package terminal

import (
	"context"
	"encoding/json"
	"errors"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"
)

// Binary messages carry input and output. Each side acknowledges what it has used, in a text
// message, and the other stops when too much is outstanding. So the socket is always read, and a
// paste that nobody takes cannot hold up the acknowledgements of output.
const (
	inputWindow  = 4        // messages; page.js has the same two numbers
	maxInput     = 16 << 10 // bytes of a message
	outputWindow = 64 << 10 // bytes; the answer to a key waits behind them

	sendDeadline  = time.Minute
	checkInterval = time.Second
	pingInterval  = 30 * time.Second // keeps proxies from closing a quiet connection
)

// Why a session ends, for the page and the log.
const (
	endExit       = "The shell has ended."
	endIdle       = "Nothing was typed for too long."
	endLogin      = "The password was changed or removed."
	endStopped    = "The gateway has stopped or changed its settings."
	endConnection = "The connection has ended."
	endProtocol   = "The page has broken the protocol."
)

// control is a text message of the page.
type control struct {
	Ack        uint32 // bytes of output
	Cols, Rows uint16
}

type session struct {
	conn  *websocket.Conn
	shell *shell
	input chan []byte
	acked chan struct{} // wakes sendOutput
	over  context.Context
	stop  context.CancelCauseFunc

	received, sent, shown atomic.Int64
}

func newSession(conn *websocket.Conn, shell *shell) *session {
	conn.SetReadLimit(maxInput)
	s := &session{conn: conn, shell: shell, input: make(chan []byte, inputWindow), acked: make(chan struct{}, 1)}
	s.over, s.stop = context.WithCancelCause(context.Background())
	return s
}

func (s *session) end(why string) { s.stop(errors.New(why)) }

// run returns why the session is over. Its goroutines end when shell and connection are closed.
func (s *session) run(idle time.Duration, valid func() bool) string {
	go func() { s.end(s.receive()) }()
	go func() { s.end(s.sendOutput()) }()
	go s.typeInput()
	checks, pings := time.Tick(min(checkInterval, idle)), time.Tick(pingInterval)
	typed, received, sent := time.Now(), int64(0), int64(0)
	for {
		select {
		case <-s.over.Done():
			return context.Cause(s.over).Error()
		case <-pings:
			go s.ping()
			continue
		case <-checks:
		}
		if now := s.received.Load(); now != received {
			typed, received = time.Now(), now
		}
		switch {
		case !valid():
			s.end(endLogin)
		case time.Since(typed) >= idle:
			s.end(endIdle)
		}
		select {
		case <-s.shell.exited: // a job in the background may keep the terminal open
			if s.shown.Load() == sent && s.sent.Load() == sent {
				s.end(endExit)
			}
			sent = s.sent.Load()
		default:
		}
	}
}

func (s *session) receive() string {
	defer close(s.input)
	for {
		kind, data, err := s.conn.Read(context.Background())
		if err != nil {
			return endConnection
		}
		if kind == websocket.MessageBinary {
			if len(s.input) == inputWindow {
				return endProtocol
			}
			s.received.Add(int64(len(data)))
			s.input <- data
			continue
		}
		var c control
		if json.Unmarshal(data, &c) != nil || s.shown.Add(int64(c.Ack)) > s.sent.Load() {
			return endProtocol
		}
		if c.Cols > 0 && c.Rows > 0 {
			s.shell.resize(c.Cols, c.Rows)
		}
		select {
		case s.acked <- struct{}{}:
		default:
		}
	}
}

// typeInput leaves errors to the other goroutines, which meet them too.
func (s *session) typeInput() {
	for data := range s.input {
		s.shell.pty.Write(data)
		s.send(websocket.MessageText, []byte("ack"))
	}
}

func (s *session) sendOutput() string {
	buf := make([]byte, outputWindow/2)
	for {
		for s.sent.Load()-s.shown.Load() >= outputWindow {
			select {
			case <-s.acked:
			case <-s.over.Done():
				return endConnection
			}
		}
		n := s.shell.read(buf)
		if n == 0 {
			return endExit
		}
		s.sent.Add(int64(n))
		if s.send(websocket.MessageBinary, buf[:n]) != nil {
			return endConnection
		}
	}
}

func (s *session) send(kind websocket.MessageType, data []byte) error {
	ctx, cancel := context.WithTimeout(context.Background(), sendDeadline)
	defer cancel()
	return s.conn.Write(ctx, kind, data)
}

func (s *session) ping() {
	ctx, cancel := context.WithTimeout(s.over, sendDeadline)
	defer cancel()
	if s.conn.Ping(ctx) != nil {
		s.end(endConnection)
	}
}
