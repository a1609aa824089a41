package timeouts

import (
	"context"
	"sync"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
)

// latePulse is a little more than the longest time between two pulses of a running process.
const latePulse = worker.Pulse * 8 / 5

// Pauses notices when this process has stood still. Safe for concurrent use.
type Pauses struct {
	mu     sync.Mutex
	awake  time.Time     // the last moment at which it ran; zero before Watch
	length time.Duration // of the last pause
	ended  time.Time
}

// Watch runs until ctx ends. It wakes with the other timers of an idle daemon.
func (p *Pauses) Watch(ctx context.Context) {
	for {
		p.last()
		if wait.For(ctx, worker.Align(worker.Pulse)) != nil {
			return
		}
	}
}

// last notes that the process runs, and returns its last pause.
func (p *Pauses) last() (length time.Duration, ended time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	if gap := now.Sub(p.awake); !p.awake.IsZero() && gap > latePulse {
		p.length = gap
		p.ended = now
	}
	p.awake = now
	return p.length, p.ended
}

// Explain reports whether a pause makes up half or more of a silence that has just ended.
func (p *Pauses) Explain(silence time.Duration) bool {
	length, ended := p.last() // after a pause, the caller may run before Watch does
	return length >= silence/2 && time.Since(ended) < silence+Noticeable
}
