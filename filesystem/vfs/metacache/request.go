package metacache

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/meta"
)

// RequestKey is the context key for the number (uint64) of a program's call, or handover.Repeated.
type RequestKey struct{}

// ThreadKey is the context key for the thread (uint32) that makes a call.
type ThreadKey struct{}

// AuthorsKey is the context key for the fence.Authors of a commit's bytes.
type AuthorsKey struct{}

// ThreadOf returns the thread that makes a call, 0 if it is unknown.
func ThreadOf(ctx context.Context) uint32 {
	thread, _ := ctx.Value(ThreadKey{}).(uint32)
	return thread
}

// requests records the progress of programs' calls, so that the next process repeats no change. It
// is safe for concurrent use.
type requests struct {
	ledger  *handover.Ledger
	ring    *handover.Ring
	earlier map[uint64]handover.Request // of earlier processes; read-only once their journal is flushed
}

func (q *requests) resume(l *handover.Ledger, left handover.Requests) {
	q.ledger = l
	q.ring = handover.To(l).Ring(left)
	q.earlier = left.ByNumber
}

// undo notes that a call's change was lost, so that the call runs again if it is repeated.
func (q *requests) undo(request uint64) {
	n := handover.Request{Number: request, State: handover.RequestFailed}
	q.ring.Add(n)
	if was, ok := q.earlier[request]; ok && was.State == handover.RequestDone {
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

// trackChange records a change that goes to the leader. Call the result with the answer.
func (q *requests) trackChange(ctx context.Context, op meta.Op, w *meta.Want) func(meta.Reply, error) {
	n := handover.Request{Number: q.requestOf(ctx), State: handover.RequestSent, Code: op.Code()}
	if n.Number == 0 || handover.Probe(n.Code) == nil {
		return func(meta.Reply, error) {}
	}
	w.Sending = func(slot uint32, seq uint64) {
		n.Slot = slot
		n.Value = seq
		q.ring.Add(n)
	}
	return func(r meta.Reply, err error) { q.ring.Add(n.Answered(r, err)) }
}

// Done reports whether an earlier process completed a call. It also returns the inode that the call
// created, or 0.
func (q *requests) Done(request uint64) (made honeyant.Ino, ok bool) {
	n, ok := q.earlier[request]
	return honeyant.Ino(n.Value), ok && n.State == handover.RequestDone
}

// Appending records that the call of ctx is about to append at off.
func (q *requests) Appending(ctx context.Context, off int64) {
	request := q.requestOf(ctx)
	if _, continued := q.AppendedAt(request); !continued {
		q.ring.Add(handover.Request{Number: request, State: handover.RequestAppending, Value: uint64(off)})
	}
}

// AppendedAt returns the offset at which an earlier process began a call's append.
func (q *requests) AppendedAt(request uint64) (off int64, ok bool) {
	n, ok := q.earlier[request]
	return int64(n.Value), ok && n.State == handover.RequestAppending
}
