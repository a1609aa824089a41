// This file lets a transport finish its lock requests before it stops taking others.
//
// A request that frees a lock waits for the WRITEs of the file's mapped pages. If a transport that
// leaves stopped taking all requests at once, that one would never end. So it first closes the
// gate, and leaves only the new lock requests to the next daemon.

package uring

import (
	"context"
	"fmt"
	"sync"
)

// The opcodes that take or free locks.
const (
	opRelease = 18
	opFlush   = 25
	opGetLk   = 31
	opSetLk   = 32 // opSetLkW is not waited for: it may last for ever, and the next daemon repeats it
)

func awaited(op uint32) bool {
	return op == opRelease || op == opFlush || op == opGetLk || op == opSetLk
}

// LockGate counts the lock requests in progress. The zero Gate is open. It is safe for concurrent
// use.
type LockGate struct {
	mu       sync.RWMutex // guards closed
	closed   bool
	requests sync.WaitGroup
}

// Enter reports whether a request may start. If so, call Exit at its end.
func (g *LockGate) Enter(op uint32) bool {
	if !awaited(op) && op != opSetLkW {
		return true
	}
	g.mu.RLock()
	defer g.mu.RUnlock()
	if !g.closed && awaited(op) {
		g.requests.Add(1)
	}
	return !g.closed
}

// Exit ends a request that has entered.
func (g *LockGate) Exit(op uint32) {
	if awaited(op) {
		g.requests.Done()
	}
}

// Close admits no more lock requests, and waits for those in progress.
func (g *LockGate) Close(ctx context.Context) error {
	g.mu.Lock()
	g.closed = true
	g.mu.Unlock()
	ended := make(chan struct{})
	go func() { g.requests.Wait(); close(ended) }()
	select {
	case <-ended:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("lock requests are still under way: %w", context.Cause(ctx))
	}
}
