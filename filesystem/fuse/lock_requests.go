// This file lets the server finish its lock requests before it stops taking others.
//
// A request that frees a lock waits for the WRITEs of the file's mapped pages. If a server that
// leaves stopped taking all requests at once, that one would never end. So it first closes the
// gate, and leaves only the new lock requests to the next daemon.

package fuse

import (
	"context"
	"fmt"
	"sync"
)

// awaited reports whether a request takes or frees a lock. SETLKW is not awaited: it may last for
// ever, and the next daemon repeats it.
func awaited(op uint32) bool {
	return op == opRelease || op == opFlush || op == opGetLk || op == opSetLk
}

// lockRequests counts the lock requests in progress. Its zero value is open. It is safe for
// concurrent use.
type lockRequests struct {
	mu       sync.RWMutex // guards closed
	closed   bool
	requests sync.WaitGroup
}

// Enter reports whether a request may start. If so, call Exit at its end.
func (g *lockRequests) Enter(op uint32) bool {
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
func (g *lockRequests) Exit(op uint32) {
	if awaited(op) {
		g.requests.Done()
	}
}

// Close admits no more lock requests, and waits for those in progress.
func (g *lockRequests) Close(ctx context.Context) error {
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
