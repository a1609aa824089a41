package raft

// raft refuses every proposal during a transfer of the leadership. A transfer can also hang for
// good: it waits for the follower's sender, which ends with the term without answering. If the node
// leads again, it refuses every change while its heartbeats prevent an election, and only a restart
// helps (https://github.com/hashicorp/raft/issues/696).
//
// That takes a second transfer while the sender is still busy with the first, so none is begun
// then. If a transfer hangs all the same, the node halts (C18). A slow disk or a missing quorum
// makes proposals wait or fail in other ways, and never halts it.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	hraft "github.com/hashicorp/raft"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// transferDeadline is how long one transfer may block proposals. A sound one takes at most a
	// round of votes, a dial and a call.
	transferDeadline = 10 * time.Second
	// transferProbes divides that time. They are counted, so a pause of this process uses up one.
	transferProbes = 20
)

var (
	errStillBehind  = errors.New("the last handover failed, and the successor has not caught up since")
	errTransferHung = fmt.Errorf("a failed handover of the leadership has blocked all changes for %v; restart this daemon unless systemd does", transferDeadline)
)

// HandOver transfers the leadership to a voter, and returns when this node no longer leads. After
// an error it keeps leading.
func (n *Node) HandOver(ctx context.Context, to honeyant.NodeID) error {
	return n.transfers.run(ctx, "consensus.HandOver", to)
}

// TransferLeadership transfers the leadership to the most up-to-date voter, and returns when this
// node no longer leads. After an error it keeps leading.
func (n *Node) TransferLeadership(ctx context.Context) error {
	return n.transfers.run(ctx, "consensus.TransferLeadership", 0)
}

// transfers begins and watches this node's transfers of the leadership. Safe for concurrent use.
type transfers struct {
	n       *Node
	refused chan struct{} // holds one token when raft has refused a call because of a transfer

	mu          sync.Mutex // guards all below
	made        int        // how many raft has not refused
	failedTerm  uint64     // of the last one that failed
	failedIndex uint64     // the newest log entry then
}

// run makes one transfer. If to is 0, raft chooses the voter.
func (t *transfers) run(ctx context.Context, op string, to honeyant.NodeID) error {
	n := t.n
	if t.stillBehind(to) {
		return honeyant.E(op, honeyant.Unavailable, "", errStillBehind)
	}
	n.pacer.stir() // while resting, raft would never time out a failed transfer
	term := n.Term()
	var future hraft.Future
	if to == 0 {
		future = n.raft.LeadershipTransfer()
	} else {
		future = n.raft.LeadershipTransferToServer(serverID(to), serverAddress(to))
	}
	err := n.await(ctx, op, future)
	if errors.Is(err, hraft.ErrLeadershipTransferInProgress) {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.made++
	if err != nil {
		t.failedTerm, t.failedIndex = term, n.raft.LastIndex()
	}
	return err
}

// stillBehind reports whether a voter lacks entries that the log had when a transfer failed in this
// term. If to is 0, that must hold for all other voters.
func (t *transfers) stillBehind(to honeyant.NodeID) bool {
	t.mu.Lock()
	term, index := t.failedTerm, t.failedIndex
	t.mu.Unlock()
	if term != t.n.Term() || !t.n.IsLeader() {
		return false
	}
	members, _ := t.n.Members() // none: raft has stopped
	return !slices.ContainsFunc(members, func(m Member) bool {
		chosen := m.Node == to || to == 0 && m.Node != t.n.o.Self && m.Role == honeyant.RoleVoter
		return chosen && m.Match >= index
	})
}

// note is told the outcome of each call to raft.
func (t *transfers) note(err error) {
	if errors.Is(err, hraft.ErrLeadershipTransferInProgress) {
		wait.Wake(t.refused)
	}
}

// watch halts the node if a transfer hangs.
func (t *transfers) watch() {
	for {
		select {
		case <-t.refused:
		case <-t.n.ctx.Done():
			return
		}
		if t.hangs() {
			t.n.halt(honeyant.E("consensus.HandOver", honeyant.Unavailable, "", errTransferHung))
		}
	}
}

// hangs reports whether one and the same transfer blocks proposals until transferDeadline.
func (t *transfers) hangs() bool {
	n, made := t.n, t.count()
	for range transferProbes {
		if wait.For(n.ctx, transferDeadline/transferProbes) != nil {
			return false
		}
		n.pacer.stir()
		err := n.await(n.ctx, "consensus.HandOver", n.raft.Barrier(n.o.Timings.Propose))
		if !errors.Is(err, hraft.ErrLeadershipTransferInProgress) || t.count() != made {
			return false
		}
	}
	return true
}

func (t *transfers) count() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.made
}
