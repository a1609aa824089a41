package meta

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/record"
)

// read evaluates a read-only call against the applied state, on the caller's goroutine. Meanwhile a
// quorum confirms that this node leads (rule 39). The read may run before that confirmation, and
// still sees every change that was acknowledged before the call began:
//
//   - This leadership applies a change before it acknowledges it (M2).
//   - An earlier leader's changes precede this leadership's epoch-open in the log, which was
//     applied before serving began.
//   - A later leader cannot have acknowledged anything yet. It would have needed a quorum's votes,
//     and one of those voters also confirmed this node after the call began.
//
// So the confirmation round only has to start after the call does, and the reply has to wait for
// it. An Unchecked call relies on its session's lease for the last point.
func (t *leadership) read(ctx context.Context, call *Call) (Reply, error) {
	switch op := call.Op.(type) {
	case *Release:
		return t.release(call, op)
	case *Open:
		return t.open(ctx, call, op)
	case *Take:
		return t.take(ctx, call, op)
	case *AwaitLock:
		return awaitLock(ctx, t, call, op)
	}
	round := call.beginCheck(t)
	for {
		ev, b, wait := t.evaluateApplied(call)
		if lock, ok := ev.reply.(*LockReply); ok && ev.err == nil && len(wait) == 0 && mayYield(t, lock) {
			return t.do(ctx, call) // only a change can end its session, or take its lock
		}
		if len(wait) == 0 {
			return t.answerRead(ctx, call, round, ev, b)
		}
		if err := t.park(ctx, call, wait); err != nil {
			return nil, err
		}
	}
}

// mayYield reports whether the lock that is in the way may have no holder: it is a delegation, or
// its session has ended.
func mayYield(t *leadership, r *LockReply) bool {
	return IsDelegation(r.Conflict) || !r.Granted && !r.Conflict.IsOrphan() && t.sessions.get(r.Conflict.Session) == nil
}

// beginCheck starts the leadership check of a read, or returns nil if it will probably need none.
func (c *Call) beginCheck(t *leadership) *Round {
	if c.Unchecked && t.l.state.Level() >= feature.LeaseReads {
		return nil
	}
	return t.verifier.Join()
}

// answerRead returns a read's reply once the leadership is confirmed and no session caches data
// that the reply shows to be stale.
func (t *leadership) answerRead(ctx context.Context, call *Call, round *Round, ev *evaluated, b *lease.Barrier) (Reply, error) {
	if round == nil && call.leases.Granted.Term == 0 {
		round = t.verifier.Join()
	}
	if round != nil {
		if e := t.verifier.Await(ctx, round); e != nil {
			return nil, e
		}
	}
	if e := t.await(ctx, call, b); e != nil {
		return nil, e
	}
	return ev.reply, ev.err
}

// evaluateApplied evaluates a read against the applied state, and registers the opens and leases
// that it requests. If wait is not empty, the read must be evaluated again after those channels are
// closed. Otherwise its reply must wait for b.
func (t *leadership) evaluateApplied(call *Call) (ev *evaluated, b *lease.Barrier, wait []<-chan struct{}) {
	ev = &evaluated{}
	e := t.l.state.consistent(func(r kv.Reader) {
		ev.tx = newTx(r, t.env(call, nil))
		ev.reply, ev.changes, ev.err = evaluate(ev.tx, call.Op)
		if wait = t.awaitLogs(call, ev); len(wait) == 0 {
			d := t.grant(call, ev)
			b, wait = d.Barrier, d.Wait
		}
	})
	if e != nil {
		return &evaluated{err: e}, nil, nil
	}
	return ev, b, wait
}

// open runs an Open. It registers the open and then checks the overlay for a Reap that has deleted
// the inode. Reap does the reverse, and t.reaping keeps the two apart. If the inode is gone, the
// call goes to the evaluation goroutine, so that its error waits until that Reap is applied.
func (t *leadership) open(ctx context.Context, call *Call, op *Open) (Reply, error) {
	round := call.beginCheck(t)
	reply, b, gone, err := t.openApplied(ctx, call, op)
	if t.sessionEnded(call.Session) {
		return t.fenced(ctx, call.Session)
	}
	if gone && err == nil {
		return t.do(ctx, call)
	}
	return t.answerRead(ctx, call, round, &evaluated{reply: reply, err: err}, b)
}

// openApplied evaluates an Open against the applied state. gone reports that a Reap has deleted the
// inode in the overlay.
func (t *leadership) openApplied(ctx context.Context, call *Call, op *Open) (reply Reply, b *lease.Barrier, gone bool, err error) {
	for {
		t.reaping.RLock()
		ev, b, wait := t.evaluateApplied(call)
		reply, err := ev.reply, ev.err
		if err == nil && len(wait) == 0 {
			var there bool
			_, there, err = t.overlay.Get(record.InoKey(record.TabInode, op.Volume, op.Ino))
			gone = !there
		}
		if gone || err != nil {
			t.opens.Remove(call.Session, lease.OpenFile{Volume: op.Volume, Ino: op.Ino}, call.Stamp)
		}
		t.reaping.RUnlock()
		if len(wait) == 0 {
			return reply, b, gone, err
		}
		if err := t.park(ctx, call, wait); err != nil {
			return nil, nil, false, err
		}
	}
}

// sessionEnded reports whether a session whose opens were just registered has ended, and drops them
// if so. It may have ended just before the registration, which nothing else would then remove.
func (t *leadership) sessionEnded(s honeyant.SessionID) bool {
	if s == 0 || t.sessions.get(s) != nil {
		return false
	}
	t.opens.Forget(s)
	return true
}

// release runs a Release. That changes only memory, so it needs no quorum.
func (t *leadership) release(call *Call, op *Release) (Reply, error) {
	t.opens.Remove(call.Session, lease.OpenFile{Volume: op.Volume, Ino: op.Ino}, call.Stamp)
	t.releasedOrphan(lease.OpenFile{Volume: op.Volume, Ino: op.Ino})
	return &Done{}, nil
}

// releasedOrphan wakes the reaper if f is an orphan: its last user may just have closed it.
func (t *leadership) releasedOrphan(f lease.OpenFile) {
	if _, orphan, err := t.overlay.Get(record.InoKey(record.TabOrphan, f.Volume, f.Ino)); orphan && err == nil {
		t.wakeReaper()
	}
}

// take runs a Take, after waiting for its turn in the queue for the lease.
func (t *leadership) take(ctx context.Context, call *Call, op *Take) (Reply, error) {
	round := call.beginCheck(t)
	t.leases.Enqueue(call.leaseCall(), lease.Request{
		File:   lease.OpenFile{Volume: op.Volume, Ino: op.Ino},
		Open:   op.Open && t.l.state.Level() >= feature.OpenOnTake,
		Silent: t.l.state.Level() >= feature.SilentTakes,
		Held:   op.Held,
	})
	defer t.leases.Dequeue(call.leaseCall())
	for {
		wait := t.leases.AwaitTurn(call.leaseCall())
		if len(wait) == 0 {
			var ev *evaluated
			var b *lease.Barrier
			if ev, b, wait = t.evaluateApplied(call); len(wait) == 0 {
				return t.answerRead(ctx, call, round, ev, b)
			}
		}
		if err := t.park(ctx, call, wait); err != nil {
			return nil, err
		}
	}
}

// makeAndTake runs a Make, and then a Take of the new file that waits for nobody.
func makeAndTake(ctx context.Context, t *leadership, call *Call, op *Make) (Reply, error) {
	reply, err := t.do(ctx, call)
	made, ok := reply.(*EntryReply)
	if err != nil || !ok || made.Existed || call.leases.Granted.Term == 0 || t.l.state.Level() < feature.Patches {
		return reply, err
	}
	take := &Call{Session: call.Session, Stamp: call.Stamp, Lease: true, Op: &Take{Volume: op.Volume, Ino: made.Attr.Ino}}
	t.leases.Enqueue(take.leaseCall(), lease.Request{File: lease.OpenFile{Volume: op.Volume, Ino: made.Attr.Ino}})
	defer t.leases.Dequeue(take.leaseCall())
	ev, b, wait := t.evaluateApplied(take)
	if taken, ok := ev.reply.(*TakeReply); ok && len(wait) == 0 && taken.Granted && t.await(ctx, take, b) == nil {
		with := *made // the slot keeps the other
		with.Taken = taken
		return &with, nil
	}
	return reply, nil
}

// grant asks the lease table whether an evaluated read may be answered, and with which leases. For
// a Take, it removes the inodes that the table denies from the reply.
func (t *leadership) grant(call *Call, ev *evaluated) lease.Decision {
	applied, a := t.l.state.appliedIn(t.epoch), ev.access(call.Op)
	view, take := ev.tx.Leases.(*lease.View)
	if !take {
		asked := call.leaseCall()
		if r, ok := ev.reply.(*LockReply); ok && !r.Unlocked {
			asked.Lease = false // nothing else about locks may be cached
		}
		return t.leases.Read(asked, applied, a)
	}
	r, ok := ev.reply.(*TakeReply)
	if !ok {
		r = &TakeReply{}
	}
	d, denied := t.leases.Take(view, applied, a, r.Held)
	r.Deny(denied)
	r.Open = r.Granted && view.Contended()
	r.Silent = r.Open && !view.UsedElsewhere()
	r.Wanted = r.Granted && view.Wanted()
	return d
}
