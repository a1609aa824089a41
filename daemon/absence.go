package daemon

// While a node is away, an image of it may answer for its stores and take copies that the node
// never gets. So its stores are compared with the metadata after each absence, as after each start,
// and status counts on them only then.

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster/clones"
	"github.com/honeyant/honeyant/internal/wait"
)

// absences tells whether the stores were compared since the node was last away.
type absences struct {
	count    atomic.Int64  // the time before the start is the first
	compared atomic.Int64  // count at the beginning of the last finished comparison
	wake     chan struct{} // 1: count has grown
	heard    time.Time     // used by beforeBeat alone
}

func newAbsences() *absences {
	a := &absences{wake: make(chan struct{}, 1)}
	a.note()
	return a
}

func (a *absences) note() {
	a.count.Add(1)
	wait.Wake(a.wake)
}

func (a *absences) unchecked() bool { return a.compared.Load() != a.count.Load() }

// beforeBeat notes a silence that is long enough for an image to be admitted. heard is when a
// leader last answered.
func (a *absences) beforeBeat(heard time.Time) {
	if !a.heard.IsZero() && max(between(a.heard, heard), between(heard, time.Now())) >= clones.Grace {
		a.note()
	}
	a.heard = heard
}

// between also asks the wall clock, since the monotonic one stops while a machine is suspended.
func between(from, to time.Time) time.Duration {
	return max(to.Sub(from), to.Round(0).Sub(from.Round(0)))
}

// mapChanged notes what the clocks of a paused machine may have missed.
func (a *absences) mapChanged(self honeyant.NodeID, old, now *honeyant.Map) {
	was, known := old.Node(self)
	is, _ := now.Node(self)
	if known && (is.Address != was.Address || is.State != honeyant.NodeUp) {
		a.note()
	}
}

// run calls compare after each absence, until ctx ends.
func (a *absences) run(ctx context.Context, compare func(context.Context) bool) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-a.wake:
		}
		count := a.count.Load()
		if compare(ctx) {
			a.compared.Store(count)
		}
	}
}
