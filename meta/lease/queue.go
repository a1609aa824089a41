package lease

import (
	"slices"

	"github.com/honeyant/honeyant"
)

// Sessions that want the exclusive lease on the same inode queue for it, in order of arrival. For
// the first in line, the table recalls the other sessions' leases on the inode. For a directory it
// then recalls their shared leases on its files, in one message. So two machines that change one
// directory take turns. Each turn makes many changes at local speed and ends with one flush.

// Request describes the exclusive lease that a call queues for.
type Request struct {
	File OpenFile
	Open bool // even if other sessions have it open
	// Silent requests it even if silent sessions may have it open.
	Silent bool
	Held   bool // the session holds the directory, and only wants more entries
}

// queuePosition is a call's place in the queue for an inode.
type queuePosition struct {
	Request
	session honeyant.SessionID
	first   chan struct{} // closed when it reaches the front
	yielded bool          // it has waited for the calls that the last holder blocked
	shared  bool          // shared leases on the directory's files were recalled for it
	wanted  bool          // others were queued, or had leases on the inode that were not idle
}

// Enqueue puts a call in the queue for the exclusive lease on an inode, until Dequeue.
func (t *Table) Enqueue(call *Call, r Request) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := r.File
	next := &queuePosition{Request: r, session: call.Session, first: make(chan struct{})}
	e := t.inodes[f]
	next.wanted = len(t.x.queues[f]) > 0 || e != nil && e.owner != nil && e.owner.id != call.Session
	line := append(t.x.queues[f], next)
	t.x.queues[f] = line
	if len(line) == 1 {
		close(next.first)
	}
	call.turn = next
}

// Wanted reports whether the call queued for a directory that other sessions use.
func (v *View) Wanted() bool { return v.dir && v.call.turn.wanted }

// Dequeue takes a call out of its queue.
func (t *Table) Dequeue(call *Call) {
	t.mu.Lock()
	defer t.mu.Unlock()
	over := call.turn
	queue := t.x.queues[over.File]
	at := slices.Index(queue, over)
	queue = slices.Delete(queue, at, at+1)
	if len(queue) == 0 {
		delete(t.x.queues, over.File)
		return
	}
	t.x.queues[over.File] = queue
	if at == 0 {
		close(queue[0].first)
	}
}

// AwaitTurn returns the channels that a Take must wait for before it is evaluated: first its turn,
// and then the recall of other sessions' leases. It recalls nothing if the Take would be refused
// anyway.
func (t *Table) AwaitTurn(call *Call) (wait []<-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := call.turn.File
	switch {
	case t.x.sessions[call.Session][f] != nil || call.turn.Held:
		return nil // those ahead wait for this session to commit, which may wait for this call
	case t.x.queues[f][0] != call.turn:
		return []<-chan struct{}{call.turn.first}
	case t.grace:
		return []<-chan struct{}{t.x.graceOver}
	case !call.Lease || !t.mayHold(call.Session) || !call.turn.Open && t.openElsewhere(call, f):
		return nil
	}
	if e := t.inodes[f]; e != nil && e.owner != nil {
		if e.owner.id == call.Session {
			return nil
		}
		if x := e.owner; t.recallExclusive(x, true) {
			call.turn.yielded = false
			return []<-chan struct{}{x.ended}
		}
	}
	if !call.turn.yielded {
		if passed := t.x.blocked.passed(call, f); passed != nil {
			call.turn.yielded = true
			return []<-chan struct{}{passed}
		}
	}
	return t.recallShared(call.Session, []OpenFile{f})
}

// recallShared recalls the shared leases of sessions other than id on files. The channel that it
// returns, if any, is closed when those recalls and all pending changes to the files are complete.
func (t *Table) recallShared(id honeyant.SessionID, files []OpenFile) (wait []<-chan struct{}) {
	b := &Barrier{}
	for _, f := range files {
		e := t.inodes[f]
		if e == nil {
			continue
		}
		for i := range e.holders {
			if h := &e.holders[i]; h.s.id != id || h.recall != 0 {
				t.recall(f, h, b)
			}
		}
		if n := len(e.barriers); n > 0 {
			b.after(e.barriers[n-1])
		}
	}
	if b.need == 0 {
		return nil
	}
	b.done = make(chan struct{})
	return []<-chan struct{}{b.done}
}

// sharedByOthers reports whether only other sessions' shared leases keep id from the exclusive
// lease on f, a file in the requested directory.
func (t *Table) sharedByOthers(id honeyant.SessionID, f OpenFile) bool {
	e := t.inodes[f]
	return e != nil && e.owner == nil && t.mayHold(id) && !t.opens.isOpen(f) &&
		slices.ContainsFunc(e.holders, func(h sharedLease) bool { return h.s.id != id || h.recall != 0 })
}
