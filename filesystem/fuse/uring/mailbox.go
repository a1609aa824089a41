package uring

import (
	"log/slog"
	"sync/atomic"
	"unsafe"
)

// The holder of version 0.2.0 ran the rings of "uring" mounts, and relayed their requests to the
// daemon. This file and futex.go are the daemon's end. They only keep such a mount up after an
// upgrade; no new mount has a relay.

// mailbox is the shared memory through which a relay and a lane pass entries to each other
// (doc/format/ledger.md).
type mailbox struct {
	entries []*entry
	bell    *futex  // advances with new requests
	turns   []futex // by entry: odd while it holds an unanswered request
	backups []backup
}

// backup is the part of a request that its answer overwrites. Either of the two is short: a large
// answer follows at most the name of an extended attribute.
type backup struct {
	headers headers
	payload [480]byte
}

const cacheLine = 64

// mailboxSize returns the size of each mailbox, and the offset of its backups.
func (l Layout) mailboxSize() (size, backups int) {
	n := l.Depth + dozing*(l.Possible-len(l.Online))
	backups = (4*(1+n) + cacheLine - 1) &^ (cacheLine - 1)
	return backups + n*int(unsafe.Sizeof(backup{})), backups
}

// relayedSize returns the bytes that all entries and mailboxes take.
func (l Layout) relayedSize() int {
	size, _ := l.mailboxSize()
	return l.entriesSize() + len(l.Online)*size
}

func (l Layout) mailbox(mem []byte, lane int, entries []*entry) mailbox {
	size, backups := l.mailboxSize()
	mem = mem[l.entriesSize()+lane*size:]
	counters := unsafe.Slice((*futex)(unsafe.Pointer(&mem[0])), 1+len(entries))
	return mailbox{entries, &counters[0], counters[1:], unsafe.Slice((*backup)(unsafe.Pointer(&mem[backups])), len(entries))}
}

// restore undoes a partly written answer.
func (m *mailbox) restore(e *entry) {
	b := &m.backups[e.number]
	*e.headers = b.headers
	copy(e.payload[:b.headers.payloadSize], b.payload[:])
}

// relayed is a source that reads a mailbox.
type relayed struct {
	mailbox
	taken     []atomic.Uint32 // by entry: the last turn that this process took
	inherited []*entry
	closed    atomic.Bool
	log       *slog.Logger
}

func newRelayed(m mailbox, o *Options) *relayed {
	r := &relayed{mailbox: m, taken: make([]atomic.Uint32, len(m.entries)), log: o.Log}
	for e := r.take(); e != nil; e = r.take() {
		r.restore(e)
		r.inherited = append(r.inherited, e)
		if o.Inherited != nil {
			o.Inherited(e.headers.commitID)
		}
	}
	return r
}

// take returns the oldest new request, or nil.
func (r *relayed) take() (oldest *entry) {
	for i, e := range r.entries {
		turn := r.turns[i].Load()
		if turn%2 == 1 && turn != r.taken[i].Load() && (oldest == nil || e.headers.commitID < oldest.headers.commitID) {
			oldest = e
		}
	}
	if oldest != nil {
		r.taken[oldest.number].Store(r.turns[oldest.number].Load())
	}
	return oldest
}

func (r *relayed) open() ([]*entry, error) { return r.inherited, nil }

func (r *relayed) next() (*entry, error) {
	for {
		rung := r.bell.Load()
		if r.closed.Load() {
			return nil, nil
		}
		if e := r.take(); e != nil {
			return e, nil
		}
		r.bell.wait(rung)
	}
}

func (r *relayed) commit(e *entry) error { return r.turns[e.number].advance() }

func (r *relayed) giveBack(e *entry) {
	r.taken[e.number].Add(0) // for the race detector, which cannot see the order in shared memory
	if err := r.commit(e); err != nil {
		r.log.Error("fuse: an answer does not reach the relay", "error", err)
	}
}

func (r *relayed) unsettled() (n int) {
	for i := range r.entries {
		if turn := r.taken[i].Load(); turn%2 == 1 && turn == r.turns[i].Load() {
			n++
		}
	}
	return n
}

func (r *relayed) close() {
	r.closed.Store(true)
	_ = r.bell.advance() // fails only for unmapped memory
}

func (r *relayed) free() {}
