// This file connects an application to a service on the same machine, without a link. The server
// sees the same source address as for a remote one.

package forward

import (
	"context"
	"io"
	"time"
)

// server is a connection to a service on this machine.
type server struct {
	conn    Conn
	offered context.Context
	leave   func() // ends its count
}

func (s *server) abort() {
	s.conn.Abort()
	s.leave()
}

func (s *server) carry(ctx context.Context, local Conn) {
	defer s.leave()
	abort := func() {
		local.Abort()
		s.conn.Abort()
	}
	defer context.AfterFunc(ctx, abort)()
	defer context.AfterFunc(s.offered, abort)()
	whole := make(chan bool, 1)
	go func() { whole <- pass(local, s.conn, abort) }()
	sent := pass(s.conn, local, abort)
	if !<-whole || !sent {
		abort()
	}
	local.Close()
	s.conn.Close()
}

// pass copies one direction, and reports whether it has ended properly.
func pass(to, from Conn, abort func()) bool {
	buf := blocks.Get().(*block)
	defer blocks.Put(buf)
	for {
		n, err := from.Read(buf[:])
		if n > 0 {
			if _, err := to.Write(buf[:n]); err != nil {
				time.AfterFunc(drainDeadline, abort) // it may have answered before it left
				return false
			}
		}
		switch {
		case err == io.EOF:
			_ = to.CloseWrite() // the other direction notices an end that has gone
			return true
		case err != nil:
			abort()
			return false
		}
	}
}
