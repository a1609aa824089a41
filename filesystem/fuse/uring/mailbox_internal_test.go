package uring

import (
	"bytes"
	"slices"
	"testing"
)

// A successor gets the unanswered requests whole and in order, however far their answers had come.
func TestMailboxSurvivesAHalfWrittenAnswer(t *testing.T) {
	l := Layout{Payload: 4096, Depth: 3, Online: []int{0, 2}, Possible: 4}
	mem := make([]byte, l.relayedSize())
	_, lanes := l.cut(mem)
	data := bytes.Repeat([]byte("data"), 1000)
	for lane, entries := range lanes {
		m := l.mailbox(mem, lane, entries)
		killed := newRelayed(m, &Options{})
		for i, e := range entries[len(entries)-3:] {
			e.headers.commitID, e.headers.payloadSize = uint64(3-i), uint32(copy(e.payload, data))
			m.post(e)
		}
		if err := killed.commit(killed.take()); err != nil {
			t.Fatal(err)
		}
		half := killed.take()
		half.headers.payloadSize = uint32(copy(half.payload, "an answer"))
		if n := killed.unsettled(); n != 1 {
			t.Errorf("%d requests are in progress, want 1", n)
		}
	}
	for lane, entries := range lanes {
		var got []uint64
		next := newRelayed(l.mailbox(mem, lane, entries), &Options{Inherited: func(n uint64) { got = append(got, n) }})
		if !slices.Equal(got, []uint64{2, 3}) || next.take() != nil {
			t.Errorf("lane %d inherits %v, want 2 and 3, once", lane, got)
		}
		for _, e := range next.inherited {
			if !bytes.Equal(e.payload[:e.headers.payloadSize], data) {
				t.Errorf("request %d is damaged", e.headers.commitID)
			}
		}
	}
}

// post offers the request in e to the lane, as the relay of version 0.2.0 does.
func (m *mailbox) post(e *entry) {
	b := &m.backups[e.number]
	b.headers = *e.headers
	copy(b.payload[:], e.payload[:b.headers.payloadSize])
	m.turns[e.number].Add(1)
}
