package meta

import (
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/meta/timeouts"
)

// run evaluates one call, on the evaluation goroutine.
func (t *leadership) run(p *pending) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.gone || p.ctx.Err() != nil {
		return // the caller gave up, and nothing has run
	}
	defer catchCall(t, p)
	call := p.call
	t.leases.BeginChange(call.leaseCall())
	defer t.leases.EndChange()
	var s *session
	if call.Session != 0 && !ReadOnly(call.Op) {
		s = t.sessions.get(call.Session)
		if s == nil || s.closing {
			reply, err := answerEnded(t.view, call)
			t.answer(p, reply, err, nil)
			return
		}
		if err := s.loadSlots(t.view); err != nil {
			t.answer(p, nil, err, nil)
			return
		}
		if t.repeated(p, s) {
			return
		}
	}
	switch call.Op.(type) {
	case *Reap:
		t.reaping.Lock()
		defer t.reaping.Unlock()
	// After a new epoch or a long silence, the session must first reclaim its leases.
	case *Flush:
		if c := t.leases.Unclaimed(call.Session); c != nil {
			p.done <- outcome{wait: []<-chan struct{}{c}}
			return
		}
	}
	for t.tryEvaluate(p, s) {
	}
}

// tryEvaluate evaluates a call, and then answers it, adds it to the batch or makes it wait. It
// reports whether the call must be evaluated again at once.
func (t *leadership) tryEvaluate(p *pending, s *session) (again bool) {
	call := p.call
	ev := t.evaluateCall(call, s)
	call.actsFor = ev.tx.actsFor
	wakeKeeper(t.lockQueue, call, ev)
	yieldToWaiters(t.lockQueue, call, ev)
	if wait := append(t.awaitLogs(call, ev), awaitKeeper(t, call, ev)...); len(wait) > 0 {
		p.done <- outcome{wait: wait}
		return false
	}
	if (ev.err != nil || ev.changes.Len() == 0) && (s == nil || !call.Retry && call.Op.Code() != CodeSettle) {
		if d := t.leases.Unchanged(call.leaseCall(), ev.access(call.Op)); len(d.Wait) > 0 {
			p.done <- outcome{wait: d.Wait}
		} else {
			t.answer(p, ev.reply, ev.err, d.Barrier)
		}
		return false
	}
	var rec *slotRecord
	if s != nil {
		var tooLarge error
		if rec, tooLarge = newSlotRecord(ev.tx.Level, call, ev.reply, ev.err); tooLarge != nil {
			t.answer(p, nil, tooLarge, nil)
			return false
		}
	}
	if ev.changes == nil {
		ev.changes = &kv.Batch{}
	}
	d := t.leases.Change(t.cur.seq, call.leaseCall(), ev.access(call.Op))
	if d.Retry {
		return true
	}
	if len(d.Wait) > 0 {
		p.done <- outcome{wait: d.Wait}
		return false
	}
	if rec != nil {
		t.keep(s, call, rec, ev)
	}
	t.join(call, ev, d.Barrier)
	t.cur.waiters = append(t.cur.waiters, waiter{p: p, reply: ev.reply, err: ev.err, barrier: d.Barrier})
	return false
}

// evaluated is the result of an evaluation that may still be accepted or discarded.
type evaluated struct {
	tx      *Tx
	reply   Reply
	changes *kv.Batch // nil if err is set
	err     error
}

// answer replies to a call that changed nothing. If the current batch has changes, the reply waits
// for it, because its commit proves that this node led. Otherwise the caller has to verify that.
func (t *leadership) answer(p *pending, reply Reply, err error, b *lease.Barrier) {
	if t.cur.batch.Len() > 0 {
		t.cur.waiters = append(t.cur.waiters, waiter{p: p, reply: reply, err: err, barrier: b})
		return
	}
	p.done <- outcome{reply: reply, err: err, unconfirmed: true, after: t.last, barrier: b}
}

// repeated answers a call whose seq the slot has already seen, and reports whether it did (M4). The
// latest seq gets the stored reply once its batch is applied. A lower one is refused. Any higher
// one may run: a failed call that changed nothing uses up a seq without leaving a record.
func (t *leadership) repeated(p *pending, s *session) bool {
	call := p.call
	sl := s.slots[call.Slot]
	if sl == nil || call.Seq > sl.record.Seq {
		return false
	}
	if call.Seq < sl.record.Seq {
		t.answer(p, nil, honeyant.E("meta.Do", honeyant.Stale, call.Op.Code().String(), fmt.Errorf("slot %d is at %d, not %d", call.Slot, sl.record.Seq, call.Seq)), nil)
		return true
	}
	reply, err := sl.record.answer(call.Op)
	if mk, ok := call.Op.(*Make); ok && mk.Open && err == nil {
		// The first attempt's open was registered only in memory, perhaps by an earlier leader.
		if entry, ok := reply.(*EntryReply); ok {
			t.opens.Add(s.id, lease.OpenFile{Volume: mk.Volume, Ino: entry.Attr.Ino}, call.Stamp)
		}
	}
	b := sl.barrier
	// The change ran in an earlier epoch, whose leases may still be in use.
	if b == nil && !underLeases(call.Op) {
		b = t.leases.AfterGrace()
	}
	if sl.proposal == t.cur {
		t.cur.waiters = append(t.cur.waiters, waiter{p: p, reply: reply, err: err, barrier: b})
		return true
	}
	t.answer(p, reply, err, b)
	return true
}

// evaluateCall evaluates the operation against the overlay. If it conflicts with a lock of a
// suspect session, that session is closed and the operation is evaluated again (rule 18).
func (t *leadership) evaluateCall(call *Call, s *session) *evaluated {
	for closed := 0; ; closed++ {
		ev := &evaluated{tx: newTx(t.view, t.env(call, s))}
		ev.tx.aside, t.view.failed = &t.aside, false
		ev.reply, ev.changes, ev.err = evaluate(ev.tx, call.Op)
		if !t.view.failed && t.aside.blame(ev) {
			continue
		}
		lock, ok := ev.reply.(*LockReply)
		if ev.err != nil || !ok || lock.Granted || lock.Conflict.IsOrphan() || closed == maxCloses || !t.endSuspect(lock.Conflict.Session, lockedFile(call.Op)) {
			return ev
		}
	}
}

// maxCloses bounds the CloseSessions of one call. A session with thousands of locks needs more. The
// lock is then not granted yet, and watchSessions removes the rest.
const maxCloses = 16

func (t *leadership) env(call *Call, s *session) Env {
	env := Env{
		Now: honeyant.TimeOf(t.l.o.Now()), Session: call.Session, Epoch: t.epoch, Level: t.l.state.Level(),
		StoreUp: t.l.o.StoreUp, Opens: leaderOpens{t.leases, call.Stamp}, spared: &t.spared,
		Incarnation: t.incarnation.Load(), NoLogs: t.logs.pauses.Load() > 0, survey: call.survey, defects: t.defects,
	}
	switch call.Op.(type) {
	case *Reap:
		env.Fresh = t.fresh.has
	case *Unlink, *Rmdir, *NoteLosses, *PurgeTrash:
		env.Full = t.l.o.Full()
	case *Take, *Flush:
		env.Full = t.l.o.Full()
		env.Leases = t.leases.View(call.leaseCall())
	case *TakeOwner, *GetOwner, *ListOwners:
		env.Silent = t.silent
	}
	if s != nil {
		env.LowWater = s.lowWater
	}
	return env
}

// endSuspect closes a session that has been silent for too long, or that is dead but still has
// locks, and takes its locks on a file. It reports whether it did.
func (t *leadership) endSuspect(id honeyant.SessionID, wanted lease.OpenFile) bool {
	s := t.sessions.get(id)
	if s != nil && !s.closing && (t.sessions.silence(s) <= t.patience.sessionTTL() || t.stalled() || t.sessions.unreached(s)) {
		return false
	}
	end := &Call{Op: &CloseSession{Session: id, expire: true, wanted: wanted}}
	ev := &evaluated{tx: newTx(t.view, t.env(end, nil))}
	ev.reply, ev.changes, ev.err = evaluate(ev.tx, end.Op)
	if ev.err != nil || ev.changes.Len() == 0 {
		return false
	}
	d := t.leases.Change(t.cur.seq, end.leaseCall(), ev.access(end.Op))
	t.l.o.Log.Warn("closed a silent session that held a lock another one wants", "session", id)
	t.join(end, ev, d.Barrier)
	return true
}

// lockedFile returns the file of an operation that can meet another session's lock.
func lockedFile(op Op) lease.OpenFile {
	switch op := op.(type) {
	case *Lock:
		return lease.OpenFile{Volume: op.Volume, Ino: op.Ino}
	case *SwapLocks:
		return lease.OpenFile{Volume: op.Volume, Ino: op.Ino}
	case *GetLock:
		return lease.OpenFile{Volume: op.Volume, Ino: op.Ino}
	}
	return lease.OpenFile{}
}

// lowWaterOf returns the mark that an operation carries, or 0 (rule 10).
func lowWaterOf(op Op) uint64 {
	switch op := op.(type) {
	case *Commit:
		return op.LowWater
	case *Flush:
		return op.LowWater
	case *EndLog:
		return op.LowWater
	case *Settle:
		return op.LowWater
	}
	return 0
}

// keep stores a change's reply in its slot, in the same batch as the change (M4).
func (t *leadership) keep(s *session, call *Call, rec *slotRecord, ev *evaluated) {
	if !rec.Failed {
		s.lowWater = max(s.lowWater, lowWaterOf(call.Op))
	}
	rec.LowWater = s.lowWater
	ev.changes.Put(record.SlotKey(s.id, call.Slot), ev.tx.Level.Marshal(rec.fields))
	s.slots[call.Slot] = &slot{record: *rec}
}

// join adds a call's changes and their barrier b to the current batch, and updates the leader's
// in-memory tables.
func (t *leadership) join(call *Call, ev *evaluated, b *lease.Barrier) {
	t.leases.Accepted()
	f := t.cur
	f.batch.Append(ev.changes)
	t.overlay.Apply(f.seq, ev.changes)
	t.view.learn(ev.changes)
	f.barriers = append(f.barriers, b)
	if s := t.sessions.get(call.Session); s != nil && s.slots[call.Slot] != nil {
		s.slots[call.Slot].proposal, s.slots[call.Slot].barrier = f, b
	}
	t.fresh.note(ev.tx.fresh)
	t.logs.learn(ev.changes, f)
	t.surveys.learn(ev.changes)
	wakeWaiters(t.lockQueue, ev.changes)
	if feedsReaper(ev.changes, len(ev.tx.fresh)) {
		f.effects = append(f.effects, t.wakeReaper)
	}
	t.learn(call.Op, ev.reply, f)
}

// learn updates the leadership's sessions, incarnation and patience after a change of them.
func (t *leadership) learn(op Op, reply Reply, f *proposal) {
	switch op := op.(type) {
	case *OpenSession:
		if r, ok := reply.(*SessionReply); ok {
			t.sessions.add(r.Session, op.Node, op.Name, true)
		}
	case *CloseSession:
		if op.wanted.Ino == 0 || t.sessions.get(op.Session) != nil { // else it has ended before
			t.close(op.Session, f)
		}
	case *RemoveNode:
		for _, s := range t.sessions.list() {
			if s.node == op.ID {
				t.close(s.id, f)
			}
		}
	case *TakeOwner, *ReleaseOwner, *MarkTree:
		stamp := newTx(t.view, Env{}).count(record.CounterOwners)
		f.effects = append(f.effects, func() { t.owners.Store(stamp) })
		if r, ok := reply.(*TakeOwnerReply); ok && r.From != 0 {
			for _, s := range t.sessions.list() {
				if s.node == r.From {
					t.close(s.id, f)
				}
			}
		}
	case *PutSetting:
		if op.Name == timeouts.SettingName && reply != nil {
			setting := timeouts.Parse(op.Value)
			f.effects = append(f.effects, func() { t.patience.apply(setting) })
		}
	case *Bootstrap:
		t.incarnation.Store(1)
	case *RaiseIncarnation:
		t.incarnation.CompareAndSwap(op.From, op.From+1)
		for _, s := range t.sessions.list() {
			t.close(s.id, f)
		}
	}
}

// feedsReaper reports whether the changes create work for the reaper goroutine. fresh is the number
// of new orphans among them that cannot be deleted yet.
func feedsReaper(b *kv.Batch, fresh int) bool {
	orphans := 0
	for _, ch := range b.Changes() {
		if !ch.Delete && (ch.Key[0] == record.TabQueue || ch.Key[0] == record.TabRetag || ch.Key[0] == record.TabRecount) {
			return true
		}
		if !ch.Delete && ch.Key[0] == record.TabOrphan {
			orphans++
		}
	}
	return orphans > fresh
}

// close refuses a session's changes from now on, and forgets the session once f is applied.
func (t *leadership) close(id honeyant.SessionID, f *proposal) {
	if s := t.sessions.get(id); s != nil {
		s.closing = true
	}
	f.effects = append(f.effects, func() {
		t.spared.noteEnd(t, id)
		t.sessions.remove(id)
		t.opens.Forget(id)
		t.leases.EndSession(id)
		t.logs.wake()
		t.wakeReaper()
		select {
		case t.dead <- id: // watchSessions removes any remaining locks
		default:
		}
	})
}
