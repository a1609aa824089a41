// Package syncx has the means of synchronization that the standard library lacks: a lock whose wait
// ends with a context, a spinning mutex, lazy contexts, and a guard against calls that hang.
package syncx

import "context"

// Turn is a mutex, or with more than one place a counting one.
type Turn chan struct{}

// New makes a Turn that so many may have at the same time.
func New(places int) Turn { return make(Turn, places) }

// Take waits for a place, or returns the cause of the context's end; Give it back. Who finds a free
// one gets it even if the context has ended.
func (t Turn) Take(ctx context.Context) error {
	select {
	case t <- struct{}{}:
		return nil
	default:
	}
	select {
	case t <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Give gives a place back.
func (t Turn) Give() { <-t }
