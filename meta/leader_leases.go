package meta

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/meta/lease"
)

// DoLeased is like Do, but if call.Lease is set it also returns the leases under which the session
// may cache the result, even an error. The session must renew its leases (RenewLeases) and poll
// Recalls. A change that would occupy its slot for long while other sessions return their leases is
// not run, and returns Busy.
func (l *Leader) DoLeased(ctx context.Context, call Call) (Reply, lease.Grant, error) {
	call.yields = call.Session != 0 && !call.Retry && !ReadOnly(call.Op)
	reply, err := l.serve(ctx, &call)
	return reply, call.leases.Granted, err
}

// RenewLeases is like Renew, and also renews the session's leases. epoch is the newest epoch that
// the session knows; it must have dropped the leases of earlier ones. If want is false, the session
// has dropped all leases and wants none.
//
// The leases are valid for Renewal.LeaseTTL from the moment the renewal was sent. If
// Renewal.LeaseTerm has changed, the earlier leases are lost.
func (l *Leader) RenewLeases(ctx context.Context, s honeyant.SessionID, epoch uint64, want bool) (Renewal, error) {
	return l.RenewSlowly(ctx, s, epoch, want, 0)
}

// RenewSlowly is like RenewLeases for a session whose renewals take at least the given time. On a
// slow link it gets a longer TTL.
func (l *Leader) RenewSlowly(ctx context.Context, s honeyant.SessionID, epoch uint64, want bool, takes time.Duration) (Renewal, error) {
	t, err := l.leadership()
	if err != nil {
		return Renewal{}, err
	}
	live := t.sessions.hear(s)
	if live == nil {
		_, err := t.fenced(ctx, s)
		return Renewal{}, err
	}
	if !want && t.leases.View(&lease.Call{Session: s}).HoldsAny() { // as for a Return without a lease
		if err := t.verifier.Verify(ctx); err != nil {
			return Renewal{}, err
		}
	}
	if epoch == 0 { // a new process resumes the session
		live.restart.Store(live.gap.Load())
	}
	ttl := t.ttls.grant(takes)
	term, claimed := t.leases.RenewFor(s, epoch, want, ttl)
	if claimed {
		t.wakeReaper()
	}
	t.patience.renewed(ctx, live, want)
	// The reply promises that the whole cluster still counts the session as alive, so verify that
	// this node leads.
	if err := t.verifier.VerifyAmong(ctx, l.o.RenewPatience, t.leases.Renewing()); err != nil {
		return Renewal{}, err
	}
	policies := t.epoch<<32 | uint64(t.policyChanges.Load())
	return Renewal{Epoch: t.epoch, TTL: l.o.SessionTTL, LeaseTerm: term, LeaseTTL: ttl, Policies: policies, Owners: t.owners.Load()}, nil
}

// Confirmed returns the last moment at which this node certainly led; zero if it does not lead.
func (l *Leader) Confirmed() time.Time {
	t, err := l.leadership()
	if err != nil {
		return time.Time{}
	}
	return t.verifier.Confirmed()
}

// Recalls acknowledges the session's recalls up to ack in the given lease term. It then waits for
// new recalls, for at most hold. A session has one such call at a time: a second one ends the
// first. It returns Fenced if the session is dead, and NotLeader if this node does not lead.
func (l *Leader) Recalls(ctx context.Context, s honeyant.SessionID, term, ack uint64, hold time.Duration) (lease.Recall, error) {
	return l.AnswerRecalls(ctx, s, term, lease.Ack{Seq: ack}, hold)
}

// AnswerRecalls is Recalls for a session that tells which leases it uses, and accepts patches.
func (l *Leader) AnswerRecalls(ctx context.Context, s honeyant.SessionID, term uint64, ack lease.Ack, hold time.Duration) (lease.Recall, error) {
	t, err := l.leadership()
	if err != nil {
		return lease.Recall{}, err
	}
	if t.sessions.get(s) == nil {
		_, err := t.fenced(ctx, s)
		return lease.Recall{}, err
	}
	ack.Tells = ack.Tells && l.state.Level() >= feature.Patches
	r, more := t.leases.Answer(s, term, ack)
	if more == nil {
		return r, nil
	}
	select {
	case any := <-more:
		if any {
			r, _ = t.leases.Answer(s, term, ack)
		}
		return r, nil
	case <-time.After(hold):
		return r, nil
	case <-ctx.Done():
		return lease.Recall{}, honeyant.E("meta.Recalls", honeyant.Unavailable, "", context.Cause(ctx))
	case <-t.ctx.Done():
		return lease.Recall{}, honeyant.E("meta.Recalls", honeyant.NotLeader, "", errLeadershipLost)
	}
}

// maxParked is how long a blocked change occupies its slot before it returns Busy.
const maxParked = 250 * time.Millisecond

// park waits until the channels that block a call are closed. It returns a retryable error shortly
// before the caller's deadline, so that the caller does not think this node is unresponsive.
func (t *leadership) park(ctx context.Context, call *Call, wait []<-chan struct{}) error {
	limit, kind := time.Duration(math.MaxInt64), honeyant.Unavailable
	if until, ok := ctx.Deadline(); ok {
		limit = max(time.Until(until)*4/5, time.Millisecond) // the minimum prevents a busy loop
	}
	if call.yields {
		limit, kind = min(limit, maxParked), honeyant.Busy
	}
	late := time.NewTimer(limit)
	defer late.Stop()
	for _, over := range wait {
		select {
		case <-over:
		case <-late.C:
			return honeyant.E("meta.Do", kind, call.Op.Code().String(), errParked)
		case <-ctx.Done():
			return t.gaveUp(ctx, call)
		case <-t.ctx.Done():
			return t.lost(call)
		}
	}
	return nil
}

var errParked = errors.New("another session holds the lease; retry")

// await waits for a barrier, which may be nil.
func (t *leadership) await(ctx context.Context, call *Call, b *lease.Barrier) error {
	if b == nil {
		return nil
	}
	select {
	case <-b.Done():
		return nil
	case <-ctx.Done():
		return t.gaveUp(ctx, call)
	case <-t.ctx.Done():
		return t.lost(call)
	}
}

// retireLeases waits for the end of the leases of the sessions that call is about to close: those
// of a node, or all if it is 0. These sessions may still be alive, and the next leader would not
// wait for a session that is no longer listed. The caller runs undo if the operation fails.
func (t *leadership) retireLeases(ctx context.Context, call *Call, node honeyant.NodeID) (undo func(), err error) {
	var retired []honeyant.SessionID
	undo = func() {
		for _, id := range retired {
			t.leases.Restore(id)
		}
	}
	for _, s := range t.sessions.list() {
		if node != 0 && node != s.node {
			continue
		}
		retired = append(retired, s.id)
		ended := t.leases.Retire(s.id)
		if ended == nil {
			continue
		}
		select {
		case <-ended:
		case <-ctx.Done():
			return undo, t.gaveUp(ctx, call)
		case <-t.ctx.Done():
			return undo, t.lost(call)
		}
	}
	return undo, nil
}

// Leases counts the leases of this epoch; zero if this node does not lead.
func (l *Leader) Leases() lease.Status {
	t, err := l.leadership()
	if err != nil {
		return lease.Status{}
	}
	return t.leases.Status()
}

// Holders lists the leases on an inode without recalling them; nil if this node does not lead.
func (l *Leader) Holders(f lease.OpenFile) []lease.Holder {
	t, err := l.leadership()
	if err != nil {
		return nil
	}
	return t.leases.Holders(f)
}

// Wanted lists the leases that a call waits for; nil if this node does not lead.
func (l *Leader) Wanted() []lease.Wanted {
	t, err := l.leadership()
	if err != nil {
		return nil
	}
	return t.leases.Wanted()
}

// FlushSessions returns when all reachable sessions have committed the files closed so far.
func (l *Leader) FlushSessions(ctx context.Context) error {
	t, err := l.leadership()
	if err != nil {
		return err
	}
	return t.flushSessions(ctx)
}

// flushSessions makes the sessions commit the files that they have closed. The first round of
// recalls brings their new files to the leader, and the second brings those files' data.
func (t *leadership) flushSessions(ctx context.Context) error {
	for range 2 {
		if done, err := t.poll(ctx, t.l.o.RecallLimit, t.leases.RecallAll()); err != nil {
			return err
		} else if !done {
			return honeyant.E("meta.FlushSessions", honeyant.Conflict, "", errors.New("a machine cannot store its recent changes; see `honeyant status`"))
		}
	}
	return t.replayLogs(ctx)
}
