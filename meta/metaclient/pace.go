package metaclient

import (
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant/internal/worker"
)

// idleRenewals is the number of renewals without any use of a lease after which a session is idle.
// Its changes were flushed long before.
const idleRenewals = 40

func (s *Session) idle() bool { return s.unused.Load() >= idleRenewals }

// noteUse ends an idle period.
func (s *Session) noteUse() {
	if s.unused.Load() == 0 {
		return
	}
	worker.Rouse()
	if s.unused.Swap(0) >= idleRenewals {
		s.kick()
	}
}

// renewPause returns the delay until the next renewal. began is the session's age when the last one
// started. The delay is a quarter of the session's TTL, or of the lease TTL if it wants leases. An
// idle session renews once per worker.Pulse, or sooner over a slow link, since a late renewal costs
// it only its cache.
func (s *Session) renewPause(ttl, began time.Duration) time.Duration {
	lease := time.Duration(s.leaseTTL.Load())
	if _, want := s.leases.wanted(); !want || lease <= 0 {
		return worker.Align(ttl / 4)
	}
	pause := lease / 4
	if !s.idle() {
		s.unused.Add(1)
	}
	answered, took := time.Duration(s.heard.Load()) >= began, time.Since(s.born)-began
	if answered { // on a slow link, the two renewals use up most of the TTL
		pause = max(0, min(pause, lease*3/4-2*took))
	}
	if answered && s.idle() {
		pause = max(pause, min(lease*5/8, lease*7/8-2*took)) // the next reply must come within the TTL
		if next := worker.Align(worker.Pulse); took+worker.Pulse <= lease*9/10 {
			if 2*took+next > lease*9/10 {
				next -= worker.Pulse
			}
			pause = max(next, 0)
		}
	}
	return min(pause, ttl/4)
}

// renewalTimes holds how long the last renewals took. The quickest of them shows the length of the
// link: load and lost packets delay only some. Safe for concurrent use.
type renewalTimes struct {
	mu   sync.Mutex
	last [5]time.Duration
	next int
}

func (r *renewalTimes) note(took time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last[r.next] = took
	r.next = (r.next + 1) % len(r.last)
}

// least returns 0 until enough renewals have ended.
func (r *renewalTimes) least() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Min(r.last[:])
}
