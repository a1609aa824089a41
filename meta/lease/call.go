package lease

import (
	"math"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/failpoint"
)

// The leader evaluates a call first, and only then knows which inodes it used. The table then
// accepts that evaluation, or has it repeated later. It accepts none that used an inode under
// another session's exclusive lease, since that session may have newer state than the leader.

// Call holds the parts of a call to the leader that concern leases.
type Call struct {
	Session honeyant.SessionID
	Stamp   uint64     // orders the session's messages about opens and leases
	Lease   bool       // the call requests leases
	Cover   []OpenFile // the session has invalidated these itself
	Kind    Kind

	Granted Grant // set by Read and Take

	turn    *queuePosition
	waiting *waitingCall
}

// Kind names the operations that have rules of their own.
type Kind uint8

// The kinds of calls.
const (
	Ordinary Kind = iota
	Flush         // replays changes made under exclusive leases; never waits for a recall
	Reap          // deletes orphans, and recalls the leases on them
	Session       // opens or closes a session, or acts for one; never waits
	Proxy         // makes a change from a session's journal; waits only for other sessions
)

// Access lists the inodes that the evaluation of a call used.
type Access struct {
	Read    []OpenFile // for a Flush: the inodes whose exclusive leases it depends on
	Changed []OpenFile
	Deleted []OpenFile // a subset of Changed
	Created []OpenFile // by a Flush; its session holds them from now on
	Opened  []OpenFile
	// Patch describes the change of one of Changed, or returns nil if it cannot. May be nil.
	Patch func(OpenFile) *Patch
}

// Decision is the table's verdict on an evaluation. If Wait or Retry is set, the evaluation must be
// discarded and repeated. Otherwise it is accepted.
type Decision struct {
	Wait    []<-chan struct{} // evaluate again when these are closed
	Retry   bool              // evaluate again at once
	Barrier *Barrier          // the reply waits for it; may be nil
}

// Change registers a change that is about to join proposal seq. It recalls the leases on the
// changed inodes, except the caller's own in Call.Cover. No new ones are granted until the change
// is complete. Only the evaluation goroutine calls it.
func (t *Table) Change(seq uint64, call *Call, a Access) Decision {
	t.mu.Lock()
	defer t.mu.Unlock()
	if call.Kind == Flush {
		for _, f := range a.Read {
			if t.x.sessions[call.Session][f] == nil {
				return Decision{Retry: true}
			}
		}
	} else if wait := append(t.conflicts(call, a.Read, a.Changed), t.ownConflicts(call, a.Changed)...); len(wait) > 0 {
		return Decision{Wait: wait}
	}
	t.open(call, a.Opened)
	b := &Barrier{seq: seq, need: 1, done: make(chan struct{}), touched: a.Changed, gone: a.Deleted}
	if call.Lease {
		b.session = call.Session
	}
	if call.Kind == Flush {
		b.flush = call.Session
	}
	t.register(b, call, &a)
	for _, f := range a.Created {
		if !slices.Contains(a.Deleted, f) {
			t.grantExclusive(call.Session, f, call.Stamp)
		}
	}
	return Decision{Barrier: b}
}

// Unchanged is like Change for a call that changed nothing. Its reply waits for the incomplete
// changes that it may reveal.
func (t *Table) Unchanged(call *Call, a Access) Decision {
	t.mu.Lock()
	defer t.mu.Unlock()
	if call.Kind != Flush {
		if wait := t.conflicts(call, a.Read); len(wait) > 0 {
			return Decision{Wait: wait}
		}
		t.open(call, a.Opened)
	}
	return Decision{Barrier: t.afterApplied(math.MaxUint64, a.Read)}
}

// Read grants shared leases to a read of the applied state, which includes proposals up to applied.
// The state must not change meanwhile. A change that the read missed is then either not evaluated
// yet and will find these leases, or is registered and prevents them.
func (t *Table) Read(call *Call, applied uint64, a Access) Decision {
	t.mu.Lock()
	defer t.mu.Unlock()
	if wait := append(t.conflicts(call, a.Read), t.flushing(call, applied, a.Read)...); len(wait) > 0 {
		return Decision{Wait: wait}
	}
	t.open(call, a.Opened)
	b := t.afterApplied(applied, a.Read)
	if call.Lease {
		call.Granted = t.grantAll(call.Session, a.Read, true)
	}
	return Decision{Barrier: b}
}

// Take is like Read for a call that wants exclusive leases. wanted starts with the inode that the
// call queued for, followed by files in that directory. Take returns the ones that it denies.
func (t *Table) Take(v *View, applied uint64, a Access, wanted []honeyant.Ino) (d Decision, denied []honeyant.Ino) {
	t.mu.Lock()
	defer t.mu.Unlock()
	call := v.call
	if over := t.pause(); over != nil {
		return Decision{Wait: []<-chan struct{}{over}}, nil
	}
	if !call.turn.shared && len(v.shared) > 0 {
		call.turn.shared = true
		if wait := t.recallShared(call.Session, v.shared); len(wait) > 0 {
			return Decision{Wait: wait}, nil
		}
	}
	d.Barrier = t.afterApplied(applied, a.Read)
	granted := map[OpenFile]bool{}
	for n, ino := range wanted {
		f := OpenFile{call.turn.File.Volume, ino}
		switch {
		case t.mayTake(call, f, v.dir, n > 0):
			if n > 0 || !call.turn.Held { // with Held, a Return in flight must stay valid
				t.grantExclusive(call.Session, f, call.Stamp)
			}
			if failpoint.EarlyRecall.Hit() {
				t.recallExclusive(t.inodes[f].owner, false)
			}
			granted[f] = true
		case n == 0:
			return d, wanted
		default:
			denied = append(denied, ino)
		}
	}
	if len(granted) > 0 {
		except := slices.DeleteFunc(slices.Clone(a.Read), func(f OpenFile) bool { return granted[f] })
		call.Granted = Grant{Epoch: t.epoch, Term: t.sessions[call.Session].term, Except: except}
	}
	return d, denied
}

func (t *Table) open(call *Call, files []OpenFile) {
	for _, f := range files {
		t.opens.Add(call.Session, f, call.Stamp)
	}
}

// conflicts recalls other sessions' exclusive leases on the listed inodes. It returns the channels
// to wait for before the call is evaluated again, or none if the call can be accepted. During the
// grace period the holders are unknown, so every call that uses an inode waits.
func (t *Table) conflicts(call *Call, lists ...[]OpenFile) (wait []<-chan struct{}) {
	defer func() {
		if len(wait) == 0 {
			call.StopWaiting()
		}
	}()
	if call.Kind == Session {
		return nil
	}
	for _, list := range lists {
		if t.grace && len(list) > 0 {
			return []<-chan struct{}{t.x.graceOver}
		}
		for _, f := range list {
			e := t.inodes[f]
			if e == nil || e.owner == nil || e.owner.id == call.Session {
				continue
			}
			x := e.owner
			if x.via == 0 && list[0] != f {
				x.via = list[0].Ino
			}
			if t.recallExclusive(x, true) {
				t.x.blocked.add(call, f)
				if !slices.Contains(wait, (<-chan struct{})(x.ended)) {
					wait = append(wait, x.ended)
				}
			}
		}
		if over := t.pause(); over != nil && len(list) > 0 { // this call may have revoked a lease
			wait = append(wait, over)
		}
	}
	return wait
}

// ownConflicts recalls the caller's own exclusive leases on inodes that it changes but did not list
// in Call.Cover, and returns the channels to wait for. The change cannot run first: to return a
// file the session must commit its data, and that commit would wait for the change.
func (t *Table) ownConflicts(call *Call, touched []OpenFile) (wait []<-chan struct{}) {
	if call.Kind == Proxy {
		return nil
	}
	for _, f := range touched {
		if x := t.x.sessions[call.Session][f]; x != nil && !slices.Contains(call.Cover, f) && t.recallExclusive(x, false) {
			wait = append(wait, x.ended)
		}
	}
	return wait
}

// flushing returns the channels of other sessions' flushes that touch the inodes and are not
// applied yet. Their changes are already acknowledged to programs, so a read must wait until it can
// see them.
func (t *Table) flushing(call *Call, applied uint64, read []OpenFile) (wait []<-chan struct{}) {
	for _, f := range read {
		e := t.inodes[f]
		if e == nil {
			continue
		}
		for _, b := range e.barriers {
			if b.flush != 0 && b.flush != call.Session && b.seq > applied {
				wait = append(wait, b.done)
			}
		}
	}
	return wait
}
