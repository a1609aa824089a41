package raft

import (
	"errors"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
)

// A leader whose disk hangs cannot step down: raft's main loop waits for the disk, while other
// goroutines keep sending heartbeats. So it steps aside: it sends nothing more in its term, and
// tells the layer above that it does not lead. The others see a network cut and elect a new leader.
// Once raft's loop runs again, it finds its lease expired and steps down.

var errAside = errors.New("this leader has stepped aside")

// StepAside ends this node's leadership in a term without waiting for its disk. It does nothing
// in another term.
func (n *Node) StepAside(term uint64) {
	n.transport.aside.Store(term)
	wait.Wake(n.steppedAside)
}

// isAside reports whether this node has stepped aside in the present term.
func (n *Node) isAside() bool {
	term := n.transport.aside.Load()
	return term != 0 && term == n.raft.CurrentTerm()
}

// beginDeadline is how long earlier callbacks may keep a new leader from learning that it leads.
const beginDeadline = 5 * time.Second

// expectToBegin transfers the leadership if the callbacks queued so far do not return. This node
// would serve nobody, while its heartbeats prevent an election. It does not step aside, because
// there may be no other voter.
func (n *Node) expectToBegin(term uint64) {
	reached := make(chan struct{})
	n.events.add(func() { close(reached) })
	n.work.Go(func() {
		for {
			select {
			case <-reached:
				return
			case <-n.ctx.Done():
				return
			case <-time.After(beginDeadline):
			}
			if n.Term() != term || !n.IsLeader() {
				return
			}
			err := n.TransferLeadership(n.ctx)
			n.o.Log.Warn("this machine cannot lead until its earlier work ends; restart its daemon if this repeats", "handed_over", err == nil)
		}
	})
}
