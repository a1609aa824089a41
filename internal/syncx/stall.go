// This file lets a caller leave work behind that a hanging disk holds up. A system call on a
// file cannot be cancelled, so the work runs on another goroutine.

package syncx

import (
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// ErrHangs is the result of work that was left behind, or never begun. It counts as a timeout.
var ErrHangs = fmt.Errorf("this machine's disk does not answer: %w", os.ErrDeadlineExceeded)

// StallGuard runs the work on one disk. Safe for concurrent use.
type StallGuard struct {
	places chan struct{}
	behind atomic.Int32 // work that was left behind and has not ended
}

// NewStallGuard returns a guard that lets at most so many threads wait for the disk.
func NewStallGuard(threads int) *StallGuard { return &StallGuard{places: make(chan struct{}, threads)} }

// Hangs reports whether work that was left behind still waits.
func (g *StallGuard) Hangs() bool { return g.behind.Load() > 0 }

// Wait returns when the work in progress has ended. Only one goroutine may call it at a time.
func (g *StallGuard) Wait() {
	for range cap(g.places) {
		g.places <- struct{}{}
	}
	for range cap(g.places) {
		<-g.places
	}
}

// Do returns the result of work, or ErrHangs once that has made no progress for limit.
func (g *StallGuard) Do(limit time.Duration, work func(*StallCaller) error) error {
	c := &StallCaller{limit: limit, late: time.NewTimer(limit)}
	defer c.late.Stop()
	select {
	case g.places <- struct{}{}:
	case <-c.late.C:
		return ErrHangs
	}
	done := make(chan error, 1)
	go func() {
		err := work(c)
		if !c.part() {
			g.behind.Add(-1)
		}
		<-g.places
		done <- err
	}()
	select {
	case err := <-done:
		return err
	case <-c.late.C:
	}
	if !c.part() {
		return <-done
	}
	g.behind.Add(1)
	return ErrHangs
}

// StallCaller is the work's only way to the memory of whoever called Do.
type StallCaller struct {
	limit time.Duration
	late  *time.Timer

	mu     sync.Mutex
	parted bool
}

// With runs use, which must not block, if the caller still waits. That counts as progress.
// Otherwise it returns ErrHangs.
func (c *StallCaller) With(use func()) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.parted {
		return ErrHangs
	}
	use()
	c.late.Reset(c.limit)
	return nil
}

// part is called by both sides when they are done, and reports whether this one is the first.
func (c *StallCaller) part() (first bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	first = !c.parted
	c.parted = true
	return first
}
