package meta

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/failpoint"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/record"
)

// leadership is the leader's state for one epoch. One goroutine (evaluate) runs operations in turn
// against the overlay and collects their changes into proposals. Another (awaitApplied) waits for
// the proposals in order and sends the replies. If a proposal fails, the leadership ends and all
// its state is dropped.
type leadership struct {
	l             *Leader
	epoch         uint64
	ctx           context.Context // cancelled, with a cause, when the leadership ends
	fail          context.CancelCauseFunc
	overlay       *kv.Overlay
	sessions      *sessionTable
	opens         *lease.Opens
	fresh         freshOrphans
	spared        sparedFiles
	leases        *lease.Table
	lockQueue     *lease.LockQueue
	logs          openLogs
	surveys       lastReplicaScans
	ttls          *leaseTTLs
	patience      *leaderPatience
	policyChanges atomic.Uint32 // applied batches for which changesPolicies holds
	owners        atomic.Uint64 // the applied record.CounterOwners
	verifier      *Verifier
	defects       *worker.Defects
	// reaping is write-locked while a Reap is evaluated and added to the overlay. It is read-locked
	// while an open is registered and checked. So whichever comes second sees the other.
	reaping sync.RWMutex

	requests chan *pending  // when full, callers wait in Do until their deadline
	proposed chan *proposal // to awaitApplied; capacity MaxInFlight
	applied  chan struct{}  // one per applied proposal; capacity MaxInFlight
	reaper   chan struct{}  // wakes the reaper; capacity 1
	revoked  *revokedList
	dead     chan honeyant.SessionID // to clean up; beyond 64, left to the next leadership

	incarnation atomic.Uint32 // of the cluster
	ticked      atomic.Int64  // last tick of watchSessions, in ns since sessions.born

	// Used only by the evaluation goroutine:
	view     *recent   // the overlay, with a cache
	cur      *proposal // the batch being filled
	last     *proposal // the last batch proposed; nil once it is applied
	inFlight int
	aside    asideItems
}

// pending is a call that was handed to the evaluation goroutine.
type pending struct {
	ctx  context.Context
	call *Call
	done chan outcome // capacity 1

	mu   sync.Mutex // held during evaluation, so that giveUp can wait until the op is unused
	gone bool       // the caller has given up
}

// giveUp cancels the call's evaluation, or waits for it if it has begun.
func (p *pending) giveUp() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.gone = true
}

// outcome is the result of evaluating a call.
type outcome struct {
	reply Reply
	err   error
	// unconfirmed is set if no proposal followed the evaluation. The caller must then verify that
	// this node still led, and wait for the proposal after, whose changes the call may have seen.
	unconfirmed bool
	after       *proposal
	barrier     *lease.Barrier // delays the reply; may be nil
	// wait is set if the call did not run. It must be submitted again once these are closed.
	wait []<-chan struct{}
}

// proposal is a batch and the calls that wait for it.
type proposal struct {
	seq      uint64
	batch    kv.Batch
	waiters  []waiter
	barriers []*lease.Barrier // one per change
	effects  []func()         // update the leader's in-memory tables once it is applied
	applied  chan struct{}
	wait     func() (any, error)
}

type waiter struct {
	p       *pending
	reply   Reply
	err     error
	barrier *lease.Barrier
}

func newLeadership(ctx context.Context, l *Leader, epoch uint64) (*leadership, error) {
	t := &leadership{
		l: l, epoch: epoch, overlay: kv.NewOverlay(l.state.View()),
		requests: make(chan *pending, 256),
		proposed: make(chan *proposal, l.o.MaxInFlight),
		applied:  make(chan struct{}, l.o.MaxInFlight),
		reaper:   make(chan struct{}, 1),
		dead:     make(chan honeyant.SessionID, 64),
	}
	sessions, dead, err := loadSessions(l.state.View(), l.o.SessionTTL)
	if err != nil {
		return nil, err
	}
	t.sessions = sessions
	start := newTx(l.state.View(), Env{})
	t.incarnation.Store(uint32(start.count(record.CounterIncarnation)))
	t.owners.Store(start.count(record.CounterOwners))
	t.ttls = loadLeaseTTLs(start, &l.o)
	t.patience = loadPatience(start, t)
	t.revoked = loadRevoked(start)
	t.logs.load(start, l.logsChanged)
	if start.err != nil {
		return nil, start.err
	}
	left, err := orphans(l.state.View())
	if err != nil {
		return nil, err
	}
	t.fresh.note(left)
	var old []honeyant.SessionID
	for _, s := range sessions.list() {
		old = append(old, s.id)
	}
	t.leases = lease.New(epoch, lease.Options{
		TTL: l.o.LeaseTTL, EarlierTTL: t.ttls.longest(), Max: l.o.MaxLeases, RecallLimit: l.o.RecallLimit, Log: l.o.Log,
		Node: sessions.nodeOf, Ended: func(id honeyant.SessionID) bool { return sessions.get(id) == nil }, Reap: t.wakeReaper,
		Revocations: t.revoked.Revocations, Patience: t.patience,
		Silent: func(id honeyant.SessionID) bool {
			s := sessions.get(id)
			return s != nil && sessions.silence(s) > l.o.SessionTTL
		},
	}, old)
	t.opens = t.leases.Opens()
	t.lockQueue = newLockQueue(t)
	t.ctx, t.fail = context.WithCancelCause(ctx)
	t.verifier = NewRounds(t.ctx, l.proposer.Verify)
	t.defects = worker.DefectsOf(ctx)
	t.cur = t.newProposal(1)
	t.view = newRecent(t.overlay)
	for _, id := range dead[:min(len(dead), cap(t.dead))] {
		t.dead <- id
	}
	return t, nil
}

func (t *leadership) newProposal(seq uint64) *proposal {
	return &proposal{seq: seq, applied: make(chan struct{})}
}

// serve runs the leadership until it ends, and returns the cause.
func (t *leadership) serve() error {
	var all sync.WaitGroup
	for _, run := range []func(){t.evaluate, t.awaitApplied, t.watchSessions, t.reap, t.keepLeaseLimit, t.patience.keep, func() { t.revoked.keep(t) }} {
		all.Go(run)
	}
	t.leases.Run(t.ctx)
	all.Wait()
	t.verifier.End()
	return context.Cause(t.ctx)
}

// do submits a change to the evaluation goroutine, again after each lease conflict, and returns its
// reply.
func (t *leadership) do(ctx context.Context, call *Call) (Reply, error) {
	if err := t.room(call); err != nil {
		return nil, err
	}
	defer call.leases.StopWaiting() // the leader's own calls do not pass through serve
	p := &pending{ctx: ctx, call: call, done: make(chan outcome, 1)}
	for {
		out, err := t.put(ctx, p)
		if err != nil {
			return nil, err
		}
		if out.wait == nil {
			return t.finish(ctx, call, out)
		}
		if err := t.park(ctx, call, out.wait); err != nil {
			return nil, err
		}
	}
}

// put hands a call to the evaluation goroutine and waits for the outcome.
func (t *leadership) put(ctx context.Context, p *pending) (outcome, error) {
	select {
	case t.requests <- p:
	case <-ctx.Done():
		return outcome{}, t.gaveUp(ctx, p.call)
	case <-t.ctx.Done():
		return outcome{}, t.lost(p.call)
	}
	select {
	case out := <-p.done:
		return out, nil
	case <-ctx.Done():
		p.giveUp()
		return outcome{}, t.gaveUp(ctx, p.call)
	case <-t.ctx.Done():
		p.giveUp()
	}
	select {
	case out := <-p.done: // it was answered before the end
		return out, nil
	default:
		return outcome{}, t.lost(p.call)
	}
}

// finish returns the reply once that is safe. It verifies the leadership unless a committed batch
// has proved it, and waits until no session caches data that the reply shows to be stale.
func (t *leadership) finish(ctx context.Context, call *Call, out outcome) (Reply, error) {
	if err := t.confirm(ctx, call, out); err != nil {
		return nil, err
	}
	if err := t.await(ctx, call, out.barrier); err != nil {
		return nil, err
	}
	if out.barrier != nil && out.err == nil {
		call.leases.Granted = out.barrier.Grant()
	}
	return out.reply, out.err
}

func (t *leadership) confirm(ctx context.Context, call *Call, out outcome) error {
	if !out.unconfirmed {
		return nil
	}
	if err := t.verifier.Verify(ctx); err != nil {
		return err
	}
	if out.after != nil {
		select {
		case <-out.after.applied:
		case <-ctx.Done():
			return t.gaveUp(ctx, call)
		case <-t.ctx.Done():
			return t.lost(call)
		}
	}
	return nil
}

func (t *leadership) gaveUp(ctx context.Context, call *Call) error {
	return honeyant.E("meta.Do", honeyant.Unavailable, call.Op.Code().String(), context.Cause(ctx))
}

func (t *leadership) lost(call *Call) error {
	return honeyant.E("meta.Do", honeyant.NotLeader, call.Op.Code().String(), errLeadershipLost)
}

// fenced rejects a session that is not in the table. A deposed leader does not know the newest
// sessions, so it verifies its leadership first.
func (t *leadership) fenced(ctx context.Context, s honeyant.SessionID) (Reply, error) {
	if err := t.verifier.Verify(ctx); err != nil {
		return nil, err
	}
	if t.sessions.get(s) != nil {
		return nil, honeyant.E("meta.Do", honeyant.NotLeader, "", errors.New("the session has just begun"))
	}
	return nil, errFenced(t.l.state.View(), s)
}

// evaluate is the evaluation goroutine. It proposes a batch when fewer than MaxInFlight are in
// flight, and the batch is full or no more calls are queued. So an idle leader proposes a single
// operation at once. Under load, a batch holds what arrived while the previous ones were synced.
func (t *leadership) evaluate() {
	defer close(t.proposed)
	for t.ctx.Err() == nil {
		if t.cur.batch.Len() > 0 && t.inFlight < t.l.o.MaxInFlight && (len(t.requests) == 0 || t.full()) {
			t.propose()
		}
		requests := t.requests
		if t.full() {
			requests = nil
		}
		select {
		case p := <-requests:
			t.run(p)
		case <-t.applied:
			t.noteApplied()
		case <-t.ctx.Done():
		}
	}
}

func (t *leadership) full() bool { return t.cur.batch.Size() >= t.l.o.MaxBatch }

func (t *leadership) noteApplied() {
	if t.inFlight--; t.inFlight == 0 {
		t.last = nil
	}
}

// propose proposes the current batch. Only the evaluation goroutine proposes (rule 1).
func (t *leadership) propose() {
	f := t.cur
	cmd := command{Kind: commandBatch, Epoch: t.epoch, Seq: f.seq, Batch: f.batch}
	f.wait = t.l.proposer.Propose(cmd.encode())
	t.inFlight++
	t.last = f
	t.proposed <- f
	t.cur = t.newProposal(f.seq + 1)
}

// awaitApplied waits for proposals in order and sends their replies. After a failure it still waits
// for the rest but ignores their results: their callers were told that the leadership is lost.
func (t *leadership) awaitApplied() {
	for f := range t.proposed {
		result, err := f.wait()
		if err == nil && result != nil {
			err = fmt.Errorf("batch %d of epoch %d: %v", f.seq, t.epoch, result)
		}
		if err == nil && failpoint.LostProposal.Hit() {
			err = errLeadershipLost
		}
		if err != nil {
			t.fail(err)
			continue
		}
		if t.ctx.Err() != nil {
			continue
		}
		t.overlay.Drop(f.seq, &f.batch)
		if changesPolicies(&f.batch) {
			t.policyChanges.Add(1)
		}
		for _, effect := range f.effects {
			effect()
		}
		close(f.applied)
		t.leases.Applied(f.barriers)
		for _, w := range f.waiters {
			w.p.done <- outcome{reply: w.reply, err: w.err, barrier: w.barrier}
		}
		// Slots keep f alive, so free what it refers to.
		f.batch, f.waiters, f.barriers, f.effects, f.wait = kv.Batch{}, nil, nil, nil, nil
		t.applied <- struct{}{}
	}
}
