package forecast

// Files of one size take as long to a slow store as to a far one. The first must get them one by
// one, and the second many at once. Only an upload of next to nothing tells the two apart, so only
// such a probe raises the latency.

import (
	"context"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// MostLatency is the deadline of a probe.
	MostLatency = time.Second
	probeEvery  = time.Minute
	// slowFor is for how many times its wait a close marks the line as slow.
	slowFor = 4
)

// distance is what the probes and the waits of closes have shown.
type distance struct {
	latency   time.Duration // of the smallest upload; 0 if unknown
	probed    time.Time
	probing   chan struct{} // closed when the probe in progress ends
	slowUntil time.Time
}

// Slow reports whether the line sets the pace of its writers.
func (l *Line) Slow() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Now().Before(l.slowUntil)
}

// Waited notes that a close has waited. If that goes on and the latency may be the cause, it calls
// probe, which returns the time of a tiny upload, or 0. Other closes that have waited rest here
// meanwhile, so that the line runs empty.
func (l *Line) Waited(ctx context.Context, since time.Time, probe func() time.Duration) {
	probing, own := l.noteWait(since)
	if probing == nil {
		return
	}
	if !own {
		select {
		case <-probing:
		case <-ctx.Done():
		}
		return
	}
	defer close(probing)
	idle := l.awaitIdle(ctx)
	took := probe()
	l.mu.Lock()
	defer l.mu.Unlock()
	if !idle { // it may have measured a queue
		took = min(took, max(l.latency, slack))
	}
	l.latency = took
	l.probing = nil
}

// noteWait returns the probe in progress, and whether the caller must make it.
func (l *Line) noteWait(since time.Time) (probing chan struct{}, own bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now, again := time.Now(), since.Before(l.slowUntil)
	if until := now.Add(slowFor * now.Sub(since)); until.After(l.slowUntil) {
		l.slowUntil = until
	}
	own = again && l.trips[l.last].took > quick && now.Sub(l.probed) >= probeEvery
	if own {
		l.probed = now
		l.probing = make(chan struct{})
	}
	return l.probing, own
}

// awaitIdle reports whether all uploads have ended in their usual time.
func (l *Line) awaitIdle(ctx context.Context) bool {
	for began := time.Now(); ; {
		l.mu.Lock()
		idle, limit := l.uploads == 0, min(2*l.trips[l.last].took, MostLatency)
		l.mu.Unlock()
		if idle || time.Since(began) >= limit || wait.For(ctx, creditPoll) != nil {
			return idle
		}
	}
}
