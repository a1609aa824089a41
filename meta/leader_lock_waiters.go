package meta

// The leader wakes the sessions that wait for a lock, and keeps others from overtaking them. The
// queue can only turn a grant into a refusal that the session does not take for final. So it never
// decides who has a lock.

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/record"
)

func newLockQueue(t *leadership) *lease.LockQueue {
	return lease.NewLockQueue(lease.QueueOptions{
		Locks: func(f lease.OpenFile) filelock.List { // if they cannot be read, the waiters' requests report that
			return newTx(t.overlay, Env{}).locks(f.Volume).load(f.Ino).Expire(honeyant.TimeOf(t.l.o.Now()))
		},
		IsDelegation: IsDelegation,
		Silent: func(id honeyant.SessionID) bool {
			s := t.sessions.get(id)
			return s == nil || t.sessions.silence(s) > t.patience.sessionTTL()
		},
	})
}

// awaitLock runs an AwaitLock. Its reply promises nothing, so it needs no quorum.
func awaitLock(ctx context.Context, t *leadership, call *Call, op *AwaitLock) (Reply, error) {
	var alone filelock.List // gives the lock its stored form
	if _, _, err := alone.Lock(call.Session, op.Lock); err != nil {
		return nil, err
	}
	f := lease.OpenFile{Volume: op.Volume, Ino: op.Ino}
	if op.Leave {
		t.lockQueue.Leave(f, alone[0])
		return &LockReply{}, nil
	}
	hold := lease.Hold
	if until, ok := ctx.Deadline(); ok { // as in park
		hold = min(hold, max(time.Until(until)*4/5, time.Millisecond))
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	var r LockReply
	if IsDelegation(op.Lock) {
		r.Granted = !t.lockQueue.AwaitRival(ctx, f, call.Session, hold)
	} else {
		r.Granted, r.Conflict = t.lockQueue.Await(ctx, f, alone[0], max(op.Waited, 0), hold)
	}
	switch {
	case t.ctx.Err() != nil:
		return nil, t.lost(call)
	case ctx.Err() != nil:
		return nil, t.gaveUp(ctx, call)
	}
	return &r, nil
}

// wakeKeeper tells the session whose delegation has refused a call.
func wakeKeeper(queue *lease.LockQueue, call *Call, ev *evaluated) {
	r, ok := ev.reply.(*LockReply)
	if !ok || ev.err != nil || !IsDelegation(r.Conflict) {
		return
	}
	f, _ := requestedLocks(call.Op)
	if test, ok := call.Op.(*GetLock); ok {
		f = lease.OpenFile{Volume: test.Volume, Ino: test.Ino}
	}
	queue.Wanted(f)
}

// yieldToWaiters turns a grant into a refusal if it is another session's turn. The refusal names a
// delegation, since that too may stand for no lock: a call that does not block then asks again.
func yieldToWaiters(queue *lease.LockQueue, call *Call, ev *evaluated) {
	f, locks := requestedLocks(call.Op)
	r, ok := ev.reply.(*LockReply)
	if !ok || !r.Granted || ev.err != nil || len(locks) == 0 || !queue.Reserved(f, call.Session, locks...) {
		return
	}
	conflict := Delegation()[0]
	conflict.Kind = locks[0].Kind
	ev.reply, ev.changes = &LockReply{Conflict: conflict}, &kv.Batch{}
}

// requestedLocks returns the locks that op asks for. Those that replace a delegation are held
// already.
func requestedLocks(op Op) (lease.OpenFile, filelock.List) {
	switch op := op.(type) {
	case *Lock:
		return lease.OpenFile{Volume: op.Volume, Ino: op.Ino}, filelock.List{op.Lock}
	case *SwapLocks:
		if len(op.Locks) > 0 && IsDelegation(op.Locks[0]) {
			return lease.OpenFile{Volume: op.Volume, Ino: op.Ino}, op.Locks
		}
	}
	return lease.OpenFile{}, nil
}

// wakeWaiters is due once changes are in the overlay. A waiter's request is evaluated after them,
// so it need not wait for their commit.
func wakeWaiters(queue *lease.LockQueue, changes *kv.Batch) {
	for _, ch := range changes.Changes() {
		if ch.Key[0] == record.TabLocks {
			queue.EndRecall(fileOfKey(ch.Key))
			queue.Changed(fileOfKey(ch.Key))
		}
	}
}
