package raft

import (
	"context"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
)

// verifyRound limits one round, since a reply may be lost with its connection.
const verifyRound = time.Second

// verifier shares one check with the quorum among all waiting callers. One round runs at a time,
// and callers that arrive meanwhile share the next.
type verifier struct {
	confirm func(context.Context) error
	life    context.Context

	mu      sync.Mutex // guards all below
	next    *verifyWait
	running bool
	work    sync.WaitGroup
}

// verifyWait is what the callers of one round wait for.
type verifyWait struct {
	done chan struct{}
	err  error // set before done is closed
}

// Verify returns nil if a quorum confirms, after the call began, that this node leads. It returns
// NotLeader if it does not, and Unavailable if ctx ends or the round times out.
func (n *Node) Verify(ctx context.Context) error { return n.verify.wait(ctx) }

// VerifyAlone is like Verify, but starts a round of its own at once. It is for a caller that shares
// rounds itself.
func (n *Node) VerifyAlone(ctx context.Context) error {
	if n.ctx.Err() != nil {
		return honeyant.E("consensus.Verify", honeyant.NotLeader, "", context.Cause(n.ctx))
	}
	ctx, cancel := context.WithTimeout(ctx, verifyRound)
	defer cancel()
	defer context.AfterFunc(n.ctx, cancel)()
	return n.confirm(ctx)
}

func (v *verifier) wait(ctx context.Context) error {
	v.mu.Lock()
	if v.life.Err() != nil {
		v.mu.Unlock()
		return honeyant.E("consensus.Verify", honeyant.NotLeader, "", context.Cause(v.life))
	}
	if v.next == nil {
		v.next = &verifyWait{done: make(chan struct{})}
	}
	w := v.next
	if !v.running {
		v.running = true
		v.work.Go(v.run)
	}
	v.mu.Unlock()
	select {
	case <-w.done:
		return w.err
	case <-ctx.Done():
		return honeyant.E("consensus.Verify", honeyant.Unavailable, "", context.Cause(ctx))
	}
}

// settle waits for the last round. life must have ended, so that no other begins.
func (v *verifier) settle() {
	v.mu.Lock()
	running := v.running
	v.mu.Unlock()
	if running {
		v.work.Wait()
	}
}

// run performs rounds while callers are waiting.
func (v *verifier) run() {
	for {
		v.mu.Lock()
		w := v.next
		v.next = nil
		if w == nil {
			v.running = false
			v.mu.Unlock()
			return
		}
		v.mu.Unlock()
		ctx, cancel := context.WithTimeout(v.life, verifyRound)
		w.err = v.confirm(ctx)
		cancel()
		close(w.done)
	}
}
