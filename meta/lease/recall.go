package lease

import (
	"slices"
	"time"

	"github.com/honeyant/honeyant"
)

// The leader cannot call a session, so recalls wait in a queue for the session's next poll. They
// are numbered, and sent again until acknowledged. A recalled shared lease stays in the table until
// then, or until its term ends. An exclusive one ends with Return.

// Recall lists the inodes that a session must drop from its cache. The session then acknowledges
// Seq in its next poll.
type Recall struct {
	Epoch uint64
	Term  uint64 // the leases' term; 0: the session has none, and must renew first
	Seq   uint64
	Files []OpenFile
	// Exclusive lists leases that the session must end with Return. For these, the acknowledgement
	// only confirms receipt.
	Exclusive []OpenFile
	// Read lists those of Exclusive that no session wants for itself. The holder may keep a shared
	// lease on them (Downgrade).
	Read []OpenFile
	// Patches are in the order of their changes. The directories of incomplete ones are also in
	// Files, so a session that ignores them drops those.
	Patches []Patch
}

// Ack acknowledges a session's recalls up to Seq.
type Ack struct {
	Seq uint64
	// Tells is set if the session understands patches, and fills in InUse.
	Tells bool
	// InUse lists the directories that it keeps for a Patch, and the recalled ones that it had
	// used within IdleAfter.
	InUse []OpenFile
}

type recallItem struct {
	seq     uint64
	file    OpenFile
	waiting []*Barrier
	since   time.Time // when the first barrier began to wait

	exclusive bool // the acknowledgement only confirms receipt
	void      bool // the lease has already ended
	patch     *Patch
}

// maxRecalls bounds the inodes that one message names.
const maxRecalls = 4096

// recall queues the recall of a shared lease. If b is not nil, it waits for the acknowledgement.
func (t *Table) recall(f OpenFile, h *sharedLease, b *Barrier) {
	s := h.s
	if h.recall == 0 {
		t.recalled++
		h.recall = s.push(recallItem{file: f})
	}
	if b != nil {
		s.hold(h.recall, b)
	}
}

// push queues an item for the session, and returns its seq.
func (s *session) push(item recallItem) uint64 {
	s.seq++
	item.seq = s.seq
	s.queue = append(s.queue, item)
	s.notify(true)
	return s.seq
}

// hold makes b wait for the acknowledgement of an item.
func (s *session) hold(seq uint64, b *Barrier) {
	item := &s.queue[seq-s.queue[0].seq]
	if item.since.IsZero() {
		item.since = time.Now()
	}
	item.waiting = append(item.waiting, b)
	b.need++
}

// notify wakes the session's pending poll, if there is one.
func (s *session) notify(more bool) {
	if s.ready != nil {
		s.ready <- more
		s.ready = nil
	}
}

// Answer processes a session's acknowledgements, and returns its outstanding recalls. If there are
// none, it also returns a channel. That receives true when a recall arrives, or false when the next
// poll or the end of the term cancels this one.
func (t *Table) Answer(id honeyant.SessionID, term uint64, ack Ack) (Recall, <-chan bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := Recall{Epoch: t.epoch}
	s := t.sessions[id]
	if s == nil || s.term != term {
		return r, nil
	}
	r.Term = s.term
	s.patches = ack.Tells
	t.acknowledge(s, ack)
	s.notify(false)
	if len(s.queue) == 0 {
		s.ready = make(chan bool, 1)
		r.Seq = ack.Seq
		return r, s.ready
	}
	for _, item := range s.queue[:min(len(s.queue), maxRecalls)] {
		r.Seq = item.seq
		switch {
		case item.void:
		case item.exclusive:
			r.Exclusive = append(r.Exclusive, item.file)
			if x := t.x.sessions[id][item.file]; x != nil && !x.since.IsZero() && len(t.x.queues[item.file]) == 0 {
				r.Read = append(r.Read, item.file)
			}
		case item.patch != nil && t.inodes[item.file].keeps(s):
			r.Patches = append(r.Patches, *item.patch)
			if !item.patch.Complete {
				r.Files = append(r.Files, item.file)
			}
		default:
			r.Files = append(r.Files, item.file)
		}
	}
	return r, nil
}

// acknowledge completes the session's recalls up to ack.Seq.
func (t *Table) acknowledge(s *session, ack Ack) {
	n := 0
	for n < len(s.queue) && s.queue[n].seq <= ack.Seq {
		n++
	}
	done := slices.Clone(s.queue[:n])
	s.queue = slices.Delete(s.queue, 0, n)
	inUse, now := map[OpenFile]bool{}, time.Since(t.born)
	for _, f := range ack.InUse {
		inUse[f] = true
	}
	for _, item := range done {
		f := item.file
		switch {
		case item.exclusive:
			if x := t.x.sessions[s.id][f]; x != nil && x.seq == item.seq {
				x.seq = 0
			}
		case item.patch == nil || !item.patch.Complete && !inUse[f] && t.inodes[f].keeps(s):
			t.remove(s, f, ack.Tells && !inUse[f] && now-t.inodes[f].holder(s).granted >= IdleAfter)
		}
	}
	for _, item := range done {
		t.release(item.waiting)
	}
}
