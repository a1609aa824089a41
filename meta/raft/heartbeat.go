package raft

import (
	"context"
	"sync"

	hraft "github.com/hashicorp/raft"
)

// raft answers heartbeats beside its main loop, so that a slow disk does not look like death. But
// there they also change the term and the role, and the loop does not notice. A former leader would
// write its next proposal under the new leader's term, and later take it for that leader's entry.
// So a heartbeat that changes term or role goes through the loop like any other message, and the
// loop changes the term only when no other heartbeat is being answered (C17).
// See https://github.com/hashicorp/raft/issues/695.

// orderedTransport lets only those heartbeats pass the main loop that leave term and role alone.
type orderedTransport struct {
	gatedTransport
	inbox chan hraft.RPC
}

func newOrderedTransport(inner gatedTransport) *orderedTransport {
	t := &orderedTransport{gatedTransport: inner, inbox: make(chan hraft.RPC)}
	go t.forward(inner.life, inner.Consumer())
	return t
}

// forward exists because nobody else can send on the library's own channel.
func (t *orderedTransport) forward(ctx context.Context, from <-chan hraft.RPC) {
	for {
		select {
		case call := <-from:
			t.deliver(call)
		case <-ctx.Done():
			return
		}
	}
}

func (t *orderedTransport) deliver(call hraft.RPC) {
	select {
	case t.inbox <- call:
	case <-t.life.Done():
	}
}

// Consumer implements raft.Transport.
func (t *orderedTransport) Consumer() <-chan hraft.RPC { return t.inbox }

// SetHeartbeatHandler implements raft.Transport.
func (t *orderedTransport) SetHeartbeatHandler(answer func(hraft.RPC)) {
	t.gatedTransport.SetHeartbeatHandler(func(call hraft.RPC) {
		if !t.answerAtOnce(call, answer) {
			t.deliver(call)
		}
	})
}

// answerAtOnce answers a heartbeat if its term is past, or this node follows its leader already.
func (t *orderedTransport) answerAtOnce(call hraft.RPC, answer func(hraft.RPC)) (answered bool) {
	heartbeat, ok := call.Command.(*hraft.AppendEntriesRequest)
	r := t.log.raft.Load()
	if !ok || r == nil {
		return false
	}
	own := r.CurrentTerm()
	if heartbeat.Term < own {
		answer(call) // raft only rejects it
		return true
	}
	if heartbeat.Term > own || r.State() != hraft.Follower || !t.log.terms.enter(own) {
		return false
	}
	defer t.log.terms.leave()
	answer(call)
	return true
}

// termBarrier keeps a new term waiting while heartbeats of the old one are answered. raft reads the
// term and then the role. If an election came in between, the heartbeat would depose this node and
// store its own, older term. The zero value is ready. Safe for concurrent use.
type termBarrier struct {
	mu     sync.Mutex    // guards all below
	term   uint64        // the highest that raft has begun to store
	inside int           // heartbeats that are being answered
	empty  chan struct{} // closed when the last of them leaves
}

// enter admits a heartbeat unless its term is ending. If it does, call leave.
func (g *termBarrier) enter(term uint64) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if term < g.term {
		return false
	}
	if g.inside == 0 {
		g.empty = make(chan struct{})
	}
	g.inside++
	return true
}

func (g *termBarrier) leave() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.inside--
	if g.inside == 0 {
		close(g.empty)
	}
}

// raise returns when a term may be stored. A heartbeat may store its own term again, and does not
// wait for that. It waits for nothing but the disk, which the caller needs too.
func (g *termBarrier) raise(term uint64) {
	g.mu.Lock()
	waits, empty := term > g.term && g.inside > 0, g.empty
	g.term = max(g.term, term)
	g.mu.Unlock()
	if waits {
		<-empty
	}
}

// newest returns the term that this node is in, or is entering.
func (g *termBarrier) newest() uint64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.term
}
