package lease

import (
	"slices"
	"time"

	"github.com/honeyant/honeyant"
)

// Recall is what a session has to forget before it acknowledges Seq by its next poll.
type Recall struct {
	Epoch uint64
	Term  uint64 // of the leases concerned; 0: the session has none, and has to renew first
	Seq   uint64
	Files []OpenFile
	// Exclusive are leases to be given back by Return. That they were heard of is all that is
	// acknowledged.
	Exclusive []OpenFile
}

type recallItem struct {
	seq     uint64
	file    OpenFile
	waiting []*Barrier
	since   time.Time // when the first of these began to wait

	exclusive bool // acknowledging it says only that it was heard
	void      bool // of no interest any more
}

// maxRecalls bounds the inodes that one message names.
const maxRecalls = 4096

// recall asks a session to forget an inode; b waits for it.
func (t *Table) recall(f OpenFile, h *sharedLease, b *Barrier) {
	s := h.s
	if h.recall == 0 {
		s.seq++
		t.recalled++
		h.recall = s.seq
		s.queue = append(s.queue, recallItem{seq: s.seq, file: f})
		s.notify(true)
	}
	if b != nil {
		item := &s.queue[h.recall-s.queue[0].seq]
		if item.since.IsZero() {
			item.since = time.Now()
		}
		item.waiting = append(item.waiting, b)
		b.need++
	}
}

// notify ends the wait of the poll in progress.
func (s *session) notify(more bool) {
	if s.ready != nil {
		s.ready <- more
		s.ready = nil
	}
}

// Poll takes what the session acknowledges, and tells what it has to forget; without any, the
// channel says when there is. A poll ends the one before.
func (t *Table) Poll(id honeyant.SessionID, term, ack uint64) (Recall, <-chan bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := Recall{Epoch: t.epoch}
	s := t.sessions[id]
	if s == nil || s.term != term {
		return r, nil
	}
	r.Term = s.term
	t.acknowledge(s, ack)
	s.notify(false)
	if len(s.queue) == 0 {
		s.ready = make(chan bool, 1)
		r.Seq = ack
		return r, s.ready
	}
	for _, item := range s.queue[:min(len(s.queue), maxRecalls)] {
		r.Seq = item.seq
		switch {
		case item.void:
		case item.exclusive:
			r.Exclusive = append(r.Exclusive, item.file)
		default:
			r.Files = append(r.Files, item.file)
		}
	}
	return r, nil
}

// acknowledge takes the recalls up to seq as carried out.
func (t *Table) acknowledge(s *session, seq uint64) {
	n := 0
	for n < len(s.queue) && s.queue[n].seq <= seq {
		n++
	}
	done := slices.Clone(s.queue[:n])
	s.queue = slices.Delete(s.queue, 0, n)
	for _, item := range done {
		if !item.exclusive {
			t.remove(s, item.file)
		} else if x := t.x.sessions[s.id][item.file]; x != nil && x.seq == item.seq {
			x.seq = 0
		}
	}
	for _, item := range done {
		t.release(item.waiting)
	}
}
