package raft

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	hraft "github.com/hashicorp/raft"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// raft assumes that a disk never forgets. But a disk that was restored from a snapshot has lost
// writes, and still looks sound. Only the other nodes can detect that, so a starting node asks them
// (C13, C14).

// Causes of a halt.
var (
	// ErrWentBack means that this node, a sole voter, has led without entries that another node
	// has.
	ErrWentBack = errors.New("another machine holds changes that this one has lost")
	// ErrDiverged means that the leader lacks entries which this node has applied.
	ErrDiverged = errors.New("the leader lacks changes that this machine has applied")
)

// LogLoss is what a node knows about losses of its own log.
type LogLoss struct {
	// Refilling means that it has lost its log, and does not vote until a leader has refilled it.
	Refilling bool
	// Ahead is a node that has entries which this node, the sole voter, has lost, or 0 if none is
	// known. This node then takes no part until one of the two is promoted.
	Ahead honeyant.NodeID
	// Forked means that this node applied new entries before it met Ahead, so each has entries that
	// the other lacks.
	Forked bool
	// Unseen are the nodes that this node, the sole voter, has not met since a start. Any of them
	// may turn out to be ahead.
	Unseen []honeyant.NodeID
}

// Past returns what this node knows about losses of its log. It does not wait for the disk.
func (n *Node) Past() LogLoss {
	r := n.past.get()
	return LogLoss{Refilling: r.refilling, Ahead: r.ahead, Forked: r.forked, Unseen: slices.Sorted(maps.Keys(r.unseen))}
}

// position is the end of a log. raft's elections compare logs by it.
type position struct{ term, index uint64 }

func (p position) before(q position) bool {
	return cmp.Or(cmp.Compare(p.term, q.term), cmp.Compare(p.index, q.index)) < 0
}

// end returns the newest entry in the log or the snapshot.
func (n *Node) end() position {
	index, term := n.log.durable()
	if at, of := n.snapshots.covered(); at >= index {
		return position{of, at}
	}
	return position{term, index}
}

// pastKey is the name of the pastRecord in the stable store.
var pastKey = []byte("Past")

// pastRecord is the durable part of past. Changes replace it with a modified copy.
type pastRecord struct {
	refilling, forked bool
	ahead             honeyant.NodeID
	// unseen maps each node to the end of this log at the first start since they last met. Nothing
	// newer was sent to that node, so it can have more only if this log has lost entries.
	unseen map[honeyant.NodeID]position
}

func (r *pastRecord) fields(c *wire.Codec) {
	c.Bool(&r.refilling)
	c.Bool(&r.forked)
	wire.Uint(c, &r.ahead)
	ids := slices.Sorted(maps.Keys(r.unseen))
	wire.Slice(c, &ids, 1<<16, func(c *wire.Codec, id *honeyant.NodeID) {
		wire.Uint(c, id)
		at := r.unseen[*id]
		wire.Uint(c, &at.term)
		wire.Uint(c, &at.index)
		r.unseen[*id] = at
	})
}

// lossGuard decides whether this node may vote, lead, and talk to another one.
type lossGuard struct {
	n       *Node
	begun   chan struct{} // closed when the record includes this start
	asked   chan struct{} // closed when the others have had time to answer
	writing chan struct{} // holds one token while the record changes

	mu     sync.Mutex // guards all below
	record pastRecord
	led    bool              // this node has voted for itself since its start
	best   []honeyant.NodeID // the only candidates that it votes for; nil means any
}

func loadPast(n *Node) (*lossGuard, error) {
	p := &lossGuard{n: n, begun: make(chan struct{}), asked: make(chan struct{}), writing: make(chan struct{}, 1)}
	p.record.unseen = map[honeyant.NodeID]position{}
	raw, _, err := n.log.db.Get(stableKey(pastKey))
	if err == nil && len(raw) > 0 {
		err = wire.Unmarshal(raw, p.record.fields)
	}
	if err != nil || !n.o.Member || n.end().index != 0 {
		return p, err
	}
	return p, p.change(func(r *pastRecord) { r.refilling = true })
}

func (p *lossGuard) get() pastRecord {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.record
}

// change edits the record. The edit takes effect once it is durable.
func (p *lossGuard) change(edit func(*pastRecord)) error {
	p.writing <- struct{}{}
	defer func() { <-p.writing }()
	was := p.get()
	r := was
	r.unseen = maps.Clone(was.unseen)
	edit(&r)
	if r.refilling == was.refilling && r.ahead == was.ahead && maps.Equal(r.unseen, was.unseen) {
		return nil
	}
	var b kv.Batch
	b.Put(stableKey(pastKey), wire.Marshal(r.fields))
	if err := p.n.log.db.ApplySync(&b); err != nil {
		p.n.log.halt(err)
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.record = r
	return nil
}

// Compare returns nil if this node may serve the node id and change what it stores. A sole voter
// that has not met that node since a start first compares their logs (C13).
func (n *Node) Compare(ctx context.Context, id honeyant.NodeID) error {
	const op = "consensus.Compare"
	p := n.past
	select {
	case <-p.begun:
	case <-n.ctx.Done():
		return honeyant.E(op, honeyant.Unavailable, "", n.Err())
	}
	r := p.get()
	if _, unseen := r.unseen[id]; unseen && r.ahead == 0 && n.soleVoter() {
		answer, err := n.ask(ctx, id)
		if err == nil {
			err = p.meet(id, answer)
		}
		if err != nil {
			return honeyant.E(op, honeyant.Unavailable, id.String(), err)
		}
	} else if len(r.unseen) > 0 && !n.soleVoter() {
		// With several voters, other leaders may legitimately send those nodes newer entries.
		if err := p.change(func(r *pastRecord) { clear(r.unseen) }); err != nil {
			return err
		}
	}
	if p.get().ahead != 0 {
		return honeyant.E(op, honeyant.Unavailable, id.String(), ErrWentBack)
	}
	return nil
}

// meet checks whether an unseen node's report shows that it is ahead.
func (p *lossGuard) meet(id honeyant.NodeID, answer report) error {
	mark, unseen := p.get().unseen[id]
	if !unseen {
		return nil
	}
	// Its log may be empty after a snapshot.
	if mark.before(answer.end()) || answer.applied > mark.index {
		p.overtaken(id)
		return ErrWentBack
	}
	return p.change(func(r *pastRecord) { delete(r.unseen, id) })
}

// overtaken is called when the node by has entries that this node wrote and has lost.
func (p *lossGuard) overtaken(by honeyant.NodeID) {
	n := p.n
	if !n.soleVoter() {
		n.halt(honeyant.E("consensus.Lead", honeyant.Conflict, by.String(), ErrDiverged))
		return
	}
	n.pacer.hold()
	err := p.change(func(r *pastRecord) {
		if mark, unseen := r.unseen[by]; r.ahead == 0 {
			r.ahead, r.forked = by, !unseen || n.fsm.applied.Load() > mark.index
		}
	})
	if f := n.o.Events.OnWentBack; f != nil {
		n.events.add(f)
	}
	p.mu.Lock()
	led := p.led
	p.mu.Unlock()
	if led || err != nil {
		n.halt(honeyant.E("consensus.Lead", honeyant.Conflict, by.String(), ErrWentBack))
	}
}

// mayVote is called before each vote. The first call waits for the other nodes' answers.
func (p *lossGuard) mayVote(candidate honeyant.NodeID) error {
	select {
	case <-p.asked:
	case <-p.n.ctx.Done():
		return p.n.Err()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.record.ahead != 0:
		return ErrWentBack
	case p.record.refilling:
		return errors.New("this node has lost its log, and has not been refilled yet")
	case p.best != nil && !slices.Contains(p.best, candidate):
		return fmt.Errorf("this node has just started, and %v holds more than %v", p.best[0], candidate)
	}
	p.led = p.led || candidate == p.n.o.Self
	return nil
}

// mayDelete halts the node if raft is about to replace an applied entry (C15). Entries that the
// snapshot covers may be deleted: raft trims them, and some may predate an installed snapshot.
func (p *lossGuard) mayDelete(lower, upper uint64) error {
	covered, _ := p.n.snapshots.covered()
	if from := max(lower, covered+1); from <= min(upper, p.n.fsm.applied.Load()) {
		return p.diverged(from)
	}
	return nil
}

// mayInstall halts the node if a snapshot's last entry differs from the one that it applied at that
// index.
func (p *lossGuard) mayInstall(index, term uint64) error {
	var l hraft.Log
	covered, _ := p.n.snapshots.covered()
	if index > covered && index <= p.n.fsm.applied.Load() && p.n.log.GetLog(index, &l) == nil && l.Term != term {
		return p.diverged(index)
	}
	return nil
}

func (p *lossGuard) diverged(index uint64) error {
	err := honeyant.E("consensus.Follow", honeyant.Conflict, fmt.Sprintf("entry %d", index), ErrDiverged)
	p.n.halt(err)
	return err
}

// wait sleeps, and reports whether the node still runs.
func (n *Node) wait(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-n.ctx.Done():
		return false
	}
}
