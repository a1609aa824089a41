package consistency

// What a leader derives from a wrong state reaches all replicas, and a digest takes too long to
// wait for. But a missed batch shows in the position alone. So a new leader compares positions
// before it opens an epoch, and gives way to a voter that has applied more.

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/raft"
)

const (
	positionsDeadline = 2 * time.Second        // for the other voters' positions
	mixedDeadline     = 200 * time.Millisecond // once a voter has turned out to be too old to answer
	handOverDeadline  = 3 * time.Second
	vetRetry          = 100 * time.Millisecond
)

// Quorum is the part of raft.Node that comparisons need.
type Quorum interface {
	Members() ([]raft.Member, error)
	Propose(cmd []byte) func() (any, error)
	Nudge()
	TransferLeadership(context.Context) error
	HandOver(context.Context, honeyant.NodeID) error
}

// mark puts a mark into the log, and returns this replica's position at it.
func mark(q Quorum) (meta.Position, error) {
	result, err := q.Propose(meta.MarkCommand())()
	at, ok := result.(meta.Position)
	if err == nil && !ok {
		err = honeyant.E("compare.mark", honeyant.Internal, "", fmt.Errorf("the mark's result is %v", result))
	}
	if err == nil {
		q.Nudge()
	}
	return at, err
}

// Vet returns when this newly elected leader may open an epoch, or when ctx has ended.
func (r *Replica) Vet(ctx context.Context, q Quorum) {
	for {
		better, err := r.betterLeader(ctx, q)
		if err == nil && better == 0 {
			return
		}
		if err == nil {
			r.giveWay(ctx, q, better) // success ends ctx
		}
		if wait.For(ctx, vetRetry) != nil {
			return
		}
	}
}

// giveWay tries once to hand the leadership to a better replica.
func (r *Replica) giveWay(ctx context.Context, q Quorum, better honeyant.NodeID) {
	r.log.Warn("this machine's metadata cannot be trusted, so another machine is to lead", "node", better)
	ctx, cancel := context.WithTimeout(ctx, handOverDeadline)
	defer cancel()
	_ = q.HandOver(ctx, better)
}

// betterLeader returns a voter that should lead instead, or 0. It waits only for a majority, since
// the last leader has probably died. A replica with a gap waits for all, because the first to
// answer may have its entries from the same log.
func (r *Replica) betterLeader(ctx context.Context, q Quorum) (honeyant.NodeID, error) {
	members, err := q.Members()
	var others []honeyant.NodeID
	for _, m := range members {
		if m.Role == honeyant.RoleVoter && m.Node != r.self {
			others = append(others, m.Node)
		}
	}
	if err != nil || len(others) == 0 {
		return 0, err
	}
	at, err := mark(q)
	if err != nil {
		return 0, err
	}
	own, p := r.present()
	if p != nil {
		p.vetted.Store(true)
	}
	ctx, cancel := context.WithTimeout(ctx, positionsDeadline)
	defer cancel()
	req := request{Mark: at.Index, Peek: true}
	replies := askAll(others, func(id honeyant.NodeID) (answer, error) { return call(ctx, r.host, id, req) })
	needed := (len(others) + 1) / 2
	if len(own.Gaps) > 0 {
		needed = len(others)
	}
	for range others {
		other := <-replies
		if errors.Is(other.err, honeyant.Unsupported) {
			defer time.AfterFunc(mixedDeadline, cancel).Stop()
		}
		if other.err != nil || other.Odd {
			continue
		}
		if other.betterThan(own) {
			return other.from, nil
		}
		needed--
		if needed == 0 {
			break
		}
	}
	return 0, nil
}

// betterThan reports whether a replica should lead in the place of another. It never holds in both
// directions, so two replicas do not pass the leadership back and forth.
func (a answer) betterThan(leader answer) bool {
	switch {
	case a.Odd:
		return false
	case leader.Odd, leader.At.Lacks(a.At):
		return true
	case a.Copied, a.At.Index < leader.At.Index, a.At.Lacks(leader.At):
		return false
	}
	return leader.missedMore(a.replicaState) && !a.missedMore(leader.replicaState)
}

// reply is the outcome of asking one member.
type reply struct {
	answer
	from honeyant.NodeID
	err  error
}

// askAll asks the members at the same time. The channel gets one reply from each.
func askAll(members []honeyant.NodeID, ask func(honeyant.NodeID) (answer, error)) <-chan reply {
	replies := make(chan reply, len(members))
	for _, id := range members {
		go func() {
			a, err := ask(id)
			replies <- reply{a, id, err}
		}()
	}
	return replies
}
