// This file compares the error rate of a canary with that of the route before it.

package gateway

import (
	"fmt"
	"sync"
	"time"
)

// What is new is over when it had so many errors within the last span, and fails more often than
// what is old by worse.
const (
	errorsAtLeast = 5
	span          = time.Minute
	worse         = 0.05
)

// TrialJudge counts how both did. Made by New; safe for concurrent use.
type TrialJudge struct {
	mu       sync.Mutex // guards the rest
	over     bool
	old, new counts // this span and the one before
	began    time.Time
}

// count is of requests.
type count struct{ all, failed int }

// counts are of two spans, the present one first.
type counts [2]count

func (c counts) sum() count {
	return count{c[0].all + c[1].all, c[0].failed + c[1].failed}
}

func (c count) rate() float64 { return float64(c.failed) / float64(max(c.all, 1)) }

// NewTrialJudge begins a trial.
func NewTrialJudge() *TrialJudge { return &TrialJudge{began: time.Now()} }

// Over reports whether the new one was taken back. It stays so.
func (j *TrialJudge) Over() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.over
}

// Old counts a request that went as before.
func (j *TrialJudge) Old(failed bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.rotate()
	j.old[0].add(failed)
}

// New counts one that went to the new one, and reports whether this was the one too many.
func (j *TrialJudge) New(failed bool) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.rotate()
	j.new[0].add(failed)
	now := j.new.sum()
	if j.over || now.failed < errorsAtLeast || now.rate() <= j.old.sum().rate()+worse {
		return false
	}
	j.over = true
	return true
}

func (c *count) add(failed bool) {
	c.all++
	if failed {
		c.failed++
	}
}

// rotate forgets what is older than two spans; the caller holds mu.
func (j *TrialJudge) rotate() {
	now := time.Now()
	for range 2 {
		if now.Sub(j.began) < span {
			return
		}
		j.old, j.new = counts{1: j.old[0]}, counts{1: j.new[0]}
		j.began = j.began.Add(span)
	}
	if now.Sub(j.began) >= span {
		j.began = now
	}
}

// String says how both did.
func (j *TrialJudge) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	now, before := j.new.sum(), j.old.sum()
	return fmt.Sprintf("%d of %d, before %d of %d", now.failed, now.all, before.failed, before.all)
}
