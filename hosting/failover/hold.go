// This file long-polls the reports of stand-bys, so that an idle colony stays quiet. A change of
// owner answers them all at once.

package failover

import (
	"context"
	"time"

	"github.com/honeyant/honeyant/internal/worker"
)

const (
	// LongestHold is how long Hold takes at most. An owner that counts as present at its start
	// has not timed out by its end.
	LongestHold = worker.Pulse
	// mostHolds bounds the calls that wait for one machine, whose heartbeats share their
	// connection.
	mostHolds = 32
)

// Hold delays the answer to a standby's Report while the command runs elsewhere: until the next
// pulse, or until the owner changes. So a standby reports less often, yet learns of its turn as
// soon. The first order to wait is news, and is not delayed.
func (b *Scheduler) Hold(ctx context.Context, r Report, owner Owner) {
	changed := b.beginHold(r, owner)
	if changed == nil {
		return
	}
	defer b.endHold(r)
	select {
	case <-changed:
	case <-ctx.Done():
	case <-time.After(worker.UntilNext(LongestHold)):
	}
}

// beginHold returns nil if the answer must go at once.
func (b *Scheduler) beginHold(r Report, owner Owner) <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := b.services[r.Dir]
	if s == nil || r.Last || s.owner != owner || !s.runs() || s.runners[r.Node].waits < 2 || b.held[r.Node] == mostHolds {
		return nil
	}
	b.held[r.Node]++
	return s.changed
}

func (b *Scheduler) endHold(r Report) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.held[r.Node]--
}
