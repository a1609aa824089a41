package localstate

import (
	"context"
	"sync/atomic"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/ledger"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/remote"
	"github.com/honeyant/honeyant/rpc/wire"
)

// If a process is killed before it answers a program's call, the next process gets the same call.
// It must not make the change twice: mkdir would fail with EEXIST, and an append would be doubled.
// So the ledger records the progress of the latest calls.

// RequestKey is the context key for the number (uint64) of a program's call.
type RequestKey struct{}

// ThreadKey is the context key for the thread (uint32) that makes a call.
type ThreadKey struct{}

// ThreadOf returns the thread that makes a call, 0 if it is unknown.
func ThreadOf(ctx context.Context) uint32 {
	thread, _ := ctx.Value(ThreadKey{}).(uint32)
	return thread
}

// keptRequests is the number of calls that the ledger remembers.
const keptRequests = 4096

// requestState is the progress of a call.
type requestState uint8

const (
	requestDone      requestState = iota // Value is the inode that it created, or 0
	requestSent                          // to the leader, with Value as the sequence number
	requestAppending                     // to the write buffer, at offset Value
	requestFailed
)

type requestNote struct {
	Request uint64
	State   requestState
	Value   uint64
	Slot    uint32
	Code    meta.Code
}

func (n *requestNote) fields(c *wire.Codec) {
	wire.Uint(c, &n.Request)
	wire.Uint(c, &n.State)
	wire.Uint(c, &n.Value)
	wire.Uint(c, &n.Slot)
	wire.Uint(c, &n.Code)
}

// write stores the note. Its ID in the ledger wraps around, so that it replaces the oldest.
func (n requestNote) write(l *ledger.Ledger, id uint64) {
	if n.Request != 0 {
		l.Set(ledger.Key{Kind: noteRequest, ID: id % keptRequests}, wire.Newest.Marshal(n.fields))
	}
}

// outcome returns the note for the leader's answer.
func (n requestNote) outcome(r meta.Reply, err error) requestNote {
	n.State, n.Value = requestDone, 0
	if err != nil {
		n.State = requestFailed
	} else if e, ok := r.(*meta.EntryReply); ok {
		n.Value = uint64(e.Attr.Ino)
	}
	return n
}

// requests is the ring of requestNotes. It is safe for concurrent use.
type requests struct {
	ledger  *ledger.Ledger
	last    atomic.Uint64          // the newest ID
	earlier map[uint64]requestNote // of earlier processes; read-only once their journal is flushed
}

func (q *requests) load(l *ledger.Ledger) {
	q.ledger, q.earlier = l, map[uint64]requestNote{}
	for id, value := range l.All(noteRequest, 0) {
		var n requestNote
		if wire.Receive(value, n.fields) == nil {
			q.earlier[n.Request] = n
			q.last.Store(id)
		}
	}
	var newest recordNote // the process may have died between this record and its requestNote
	var raw []byte
	for _, raw = range l.All(noteRecord, 0) {
	}
	if raw != nil && wire.Receive(raw, newest.fields) == nil {
		if _, known := q.earlier[newest.Request]; !known {
			q.earlier[newest.Request] = requestNote{Request: newest.Request, Value: uint64(newest.Ino)}
			q.add(q.earlier[newest.Request])
		}
	}
}

func (q *requests) add(n requestNote) {
	if n.Request != 0 {
		n.write(q.ledger, q.last.Add(1))
	}
}

// undo notes that a call's change was lost, so that the call runs again if it is repeated.
func (q *requests) undo(request uint64) {
	n := requestNote{Request: request, State: requestFailed}
	q.add(n)
	if was, ok := q.earlier[request]; ok && was.State == requestDone {
		q.earlier[request] = n
	}
}

func (q *requests) requestOf(ctx context.Context) uint64 {
	if q.ledger == nil {
		return 0
	}
	request, _ := ctx.Value(RequestKey{}).(uint64)
	return request
}

// probeFor returns an operation of the given code that fails, because it names no inode. It returns
// nil for operations that are harmless to repeat.
func probeFor(code meta.Code) meta.Op {
	for _, op := range probes {
		if op.Code() == code {
			return op
		}
	}
	return nil
}

var probes = []meta.Op{
	&meta.Make{}, &meta.Link{}, &meta.Unlink{}, &meta.Rmdir{}, &meta.Rename{}, &meta.SetXattr{}, &meta.RemoveXattr{}, &meta.Commit{},
}

// trackChange records a change that goes to the leader. Call the result with the answer.
func (q *requests) trackChange(ctx context.Context, op meta.Op, w *meta.Want) func(meta.Reply, error) {
	n := requestNote{Request: q.requestOf(ctx), State: requestSent, Code: op.Code()}
	if n.Request == 0 || probeFor(n.Code) == nil {
		return func(meta.Reply, error) {}
	}
	w.Sending = func(slot uint32, seq uint64) {
		n.Slot, n.Value = slot, seq
		q.add(n)
	}
	return func(r meta.Reply, err error) { q.add(n.outcome(r, err)) }
}

// Unanswered lists the changes that an earlier process had sent to the leader, for remote.Resume.
// Their outcomes go into the ledger.
func Unanswered(l *ledger.Ledger) (all []remote.Unanswered) {
	q := new(requests)
	q.load(l)
	for _, n := range q.earlier {
		if op := probeFor(n.Code); n.State == requestSent && op != nil {
			all = append(all, remote.Unanswered{
				Sent: remote.Sent{Slot: n.Slot, Seq: n.Value}, Probe: op,
				Outcome: func(r meta.Reply, err error) { q.add(n.outcome(r, err)) },
			})
		}
	}
	return all
}

// Done reports whether an earlier process completed a call. It also returns the inode that the call
// created, or 0.
func (q *requests) Done(request uint64) (made honeyant.Ino, ok bool) {
	n, ok := q.earlier[request]
	return honeyant.Ino(n.Value), ok && n.State == requestDone
}

// Appending records that the call of ctx is about to append at off.
func (q *requests) Appending(ctx context.Context, off int64) {
	request := q.requestOf(ctx)
	if _, continued := q.AppendedAt(request); !continued {
		q.add(requestNote{Request: request, State: requestAppending, Value: uint64(off)})
	}
}

// AppendedAt returns the offset at which an earlier process began a call's append.
func (q *requests) AppendedAt(request uint64) (off int64, ok bool) {
	n, ok := q.earlier[request]
	return int64(n.Value), ok && n.State == requestAppending
}
