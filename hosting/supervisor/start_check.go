// This file runs a database's test start in the background while the machine stands by. It ends as
// soon as the real server starts here.

package supervisor

import (
	"context"
	"sync"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/database"
)

// trialPause precedes each try. By then it is clear which machine runs the service.
const trialPause = 3 * time.Second

// startCheck is the state of a Host's trials.
type startCheck struct {
	server  *database.Server // apart from the Host's, for the trial's goroutine
	due     time.Time
	cancel  func() // not nil during a try
	ended   chan *spec.Problem
	failure *spec.Problem
	running sync.Mutex
}

// try begins or ends a trial, and reports on the last.
func (h *Host) try(ctx context.Context, s *spec.Service, r *spec.ServiceReport) {
	t, how := &h.trial, database.StartCheck{NodeDir: h.NodeDir, UID: s.UID, Starter: h.Starter}
	if t.server == nil {
		t.server = &database.Server{Recipe: h.server.Recipe, Dir: h.Dir}
		t.due, t.ended = time.Now().Add(trialPause), make(chan *spec.Problem, 1)
	}
	select {
	case t.failure = <-t.ended:
		t.cancel()
		t.cancel, t.due = nil, time.Now().Add(trialPause)
	default:
	}
	r.Tried = len(r.Lacks) == 0 && h.server.Tried(how)
	if r.Tried || len(r.Lacks) > 0 || h.Runs() {
		if t.cancel != nil && !r.Tried {
			t.cancel()
		}
		return
	}
	if t.failure != nil {
		r.Doubts = append(r.Doubts, *t.failure)
	}
	if t.cancel == nil && time.Now().After(t.due) {
		ctx, t.cancel = context.WithCancel(ctx)
		go func() { t.ended <- t.run(ctx, how) }()
	}
}

func (t *startCheck) run(ctx context.Context, how database.StartCheck) *spec.Problem {
	t.running.Lock()
	defer t.running.Unlock()
	failure := t.server.Check(ctx)
	if failure == nil {
		failure = t.server.Try(ctx, how)
	}
	if ctx.Err() != nil {
		return nil
	}
	return failure
}

// Close waits until a trial whose context has ended has removed its server and its files.
func (h *Host) Close() {
	done := make(chan struct{})
	go func() {
		defer close(done)
		h.trial.running.Lock() // and no other begins
	}()
	select {
	case <-done:
	case <-time.After(reportDeadline):
	}
}
