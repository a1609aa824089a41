// This file lets many calls share one leadership check, in which a quorum confirms that this
// node still leads (rule 39). It guarantees that a call's check starts after the call began. What
// follows from that is up to the caller.

package meta

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
)

// Verifier runs leadership checks, one for all calls that are waiting. Safe for concurrent use.
type Verifier struct {
	ctx    context.Context // ends with the leadership
	ask    func(context.Context) error
	rounds sync.WaitGroup

	mu        sync.Mutex // guards below
	running   int
	over      bool   // no more rounds may start
	next      *Round // collects calls until it can start
	confirmed time.Time
}

// NewRounds returns a Verifier that works until ctx ends, and then always returns NotLeader. ask
// must return nil only if a quorum has confirmed this node's leadership after ask was called.
func NewRounds(ctx context.Context, ask func(context.Context) error) *Verifier {
	return &Verifier{ctx: ctx, ask: ask}
}

var errLost = errors.New("leadership lost")

// Round is one leadership check.
type Round struct {
	done chan struct{}
	err  error
	// guarded by Verifier.mu
	patient int         // calls of VerifyAmong that wait for it
	overlap *time.Timer // set if it could not start at once
}

// maxRounds is how many rounds may run at once. With only one, a call would wait for one and a half
// rounds on average.
const maxRounds = 2

// overlapAfter is how long a round waits for a running one to end before it starts all the same. On
// slow links it would otherwise wait for a large part of a round trip.
const overlapAfter = 20 * time.Millisecond

// Join returns a round that starts after Join was called.
func (v *Verifier) Join() *Round {
	v.mu.Lock()
	defer v.mu.Unlock()
	r := v.gathering()
	v.begin(r)
	return r
}

// gathering returns the next round to start. v.mu is held.
func (v *Verifier) gathering() *Round {
	if v.next == nil {
		v.next = &Round{done: make(chan struct{})}
	}
	return v.next
}

// begin starts r unless it has already started. If maxRounds are running, r starts when one of them
// ends, or after overlapAfter. v.mu is held.
func (v *Verifier) begin(r *Round) {
	switch {
	case v.running < maxRounds:
		v.start(r)
	case v.next == r && r.overlap == nil:
		r.overlap = time.AfterFunc(overlapAfter, func() {
			v.mu.Lock()
			defer v.mu.Unlock()
			v.start(r)
		})
	}
}

// start starts r unless it has already started. v.mu is held.
func (v *Verifier) start(r *Round) {
	if v.next != r || v.over || v.ctx.Err() != nil {
		return
	}
	v.running++
	v.next = nil
	v.rounds.Add(1)
	go v.run(r)
}

// run runs r, and then each round that has collected calls meanwhile.
func (v *Verifier) run(r *Round) {
	defer v.rounds.Done()
	for r != nil {
		began := time.Now()
		r.err = v.ask(v.ctx)
		close(r.done)
		v.mu.Lock()
		if r.err == nil && began.After(v.confirmed) {
			v.confirmed = began
		}
		r = v.next
		v.next = nil
		if r == nil || v.ctx.Err() != nil {
			r = nil
			v.running--
		} else if r.overlap != nil {
			r.overlap.Stop()
		}
		v.mu.Unlock()
	}
}

// Confirmed returns when the newest successful round began.
func (v *Verifier) Confirmed() time.Time {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.confirmed
}

// End waits for the running rounds to finish. The Verifier's context must have ended.
func (v *Verifier) End() {
	v.mu.Lock()
	v.over = true
	v.mu.Unlock()
	v.rounds.Wait()
}

// Await waits for r, and returns nil if it confirmed the leadership.
func (v *Verifier) Await(ctx context.Context, r *Round) error {
	const op = "rounds.Await"
	select {
	case <-r.done:
		if r.err != nil {
			return honeyant.E(op, honeyant.NotLeader, "", r.err)
		}
		return nil
	case <-ctx.Done():
		return honeyant.E(op, honeyant.Unavailable, "", context.Cause(ctx))
	case <-v.ctx.Done():
		return honeyant.E(op, honeyant.NotLeader, "", errLost)
	}
}

// Verify joins a round and waits for it.
func (v *Verifier) Verify(ctx context.Context) error { return v.Await(ctx, v.Join()) }

// VerifyAmong is like Verify for calls that are not urgent. It waits up to patience for another
// call to start a round, or until the given number of callers wait, and only then starts one
// itself. This saves messages in an idle colony.
func (v *Verifier) VerifyAmong(ctx context.Context, patience time.Duration, callers int) error {
	if patience <= 0 {
		return v.Verify(ctx)
	}
	v.mu.Lock()
	r := v.gathering()
	if r.patient++; r.patient >= callers {
		v.begin(r)
	}
	v.mu.Unlock()
	select {
	case <-r.done:
	case <-time.After(patience):
		v.mu.Lock()
		v.begin(r)
		v.mu.Unlock()
	case <-ctx.Done():
	case <-v.ctx.Done():
	}
	return v.Await(ctx, r)
}
