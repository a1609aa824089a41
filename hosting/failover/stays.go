// This file releases a service's directory if no runner returns after a restart in place. The
// release never overlaps a take on that machine, and a command starts only after a take, so none
// runs in a released directory.

package failover

import (
	"context"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
)

// Stay tells a daemon that a runner's command has stopped, and that its machine remains the owner.
type Stay struct {
	Report Report        `json:"report"` // for the scheduler, after a release
	Epoch  uint64        `json:"epoch"`
	For    time.Duration `json:"for_nanoseconds"`
}

// Stays has the directories that wait for their next runner on one machine. The zero value is
// ready. Safe for concurrent use.
type Stays struct {
	mu      sync.Mutex
	pending map[honeyant.Ino]*pendingRelease
}

type pendingRelease struct {
	timer *time.Timer
	done  chan struct{}
}

// Begin calls release when the stay is over, unless End comes first.
func (s *Stays) Begin(ctx context.Context, stay Stay, release func(context.Context)) {
	dir := stay.Report.Dir
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pending[dir] != nil { // no runner has taken the directory since, so that release stands
		return
	}
	if s.pending == nil {
		s.pending = map[honeyant.Ino]*pendingRelease{}
	}
	p := &pendingRelease{done: make(chan struct{})}
	s.pending[dir] = p
	p.timer = time.AfterFunc(stay.For, func() {
		limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseDeadline)
		defer cancel()
		release(limited)
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.pending, dir)
		close(p.done)
	})
}

// End precedes each take. It calls the release off, or waits for one that has begun.
func (s *Stays) End(ctx context.Context, dir honeyant.Ino) error {
	s.mu.Lock()
	p := s.pending[dir]
	if p == nil || p.timer.Stop() {
		delete(s.pending, dir)
		s.mu.Unlock()
		return nil
	}
	s.mu.Unlock()
	select {
	case <-p.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
