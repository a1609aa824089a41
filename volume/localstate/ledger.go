package localstate

import (
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/ledger"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/rpc/wire"
)

// The journal is mirrored in the ledger so that it outlives the process. The next process resumes
// the session and flushes what is left. A Flush in flight has a note with its slot and sequence
// number. Resending it under those applies it exactly once, whether or not the leader had received
// it.

// Kinds of notes (doc/format/ledger.md).
const (
	noteRecord  = 18 // by the record's seq: a recordNote
	noteBase    = 19 // by inode that records depend on: its Version at the leader
	noteFlush   = 20 // ID 0: flushNote
	noteDone    = 21 // ID 0: the seq of the last acknowledged record
	noteRequest = 22 // IDs in a ring: requestNote
)

// notes is the journal's copy in the ledger. Without a ledger, the journal is lost with the
// process. It is guarded by State.mu.
type notes struct {
	ledger *ledger.Ledger
	rests  map[honeyant.Ino]int // number of records that depend on each inode
}

// recordNote is a record as the next process needs it.
type recordNote struct {
	meta.JournalRecord
	Touched []meta.Touched
	Request uint64
}

func (n *recordNote) fields(c *wire.Codec) {
	n.JournalRecord.Fields(c)
	wire.Slice(c, &n.Touched, 1<<16, func(c *wire.Codec, t *meta.Touched) { t.Fields(c) })
	wire.Uint(c, &n.Request)
}

// flushNote is a Flush that was in progress.
type flushNote struct {
	First, Records uint64
	Slot           uint32
	Seq            uint64
}

func (n *flushNote) fields(c *wire.Codec) {
	wire.Uint(c, &n.First)
	wire.Uint(c, &n.Records)
	wire.Uint(c, &n.Slot)
	wire.Uint(c, &n.Seq)
}

func (n *notes) set(kind uint16, id uint64, fields func(*wire.Codec)) {
	n.ledger.Set(ledger.Key{Kind: kind, ID: id}, wire.Newest.Marshal(fields))
}

func (n *notes) setNumber(kind uint16, id, value uint64) {
	n.set(kind, id, func(c *wire.Codec) { wire.Uint(c, &value) })
}

// record writes a record to the ledger, before its change becomes visible. request is the program's
// call that made it.
func (n *notes) record(r *record, base map[honeyant.Ino]uint64, request uint64) {
	if n.ledger == nil {
		return
	}
	for i := range r.touched {
		ino := r.touched[i].Ino
		if n.rests[ino]++; n.rests[ino] == 1 {
			if version, ok := base[ino]; ok {
				n.setNumber(noteBase, uint64(ino), version)
			}
		}
	}
	note := recordNote{r.rec, r.touched, request}
	n.set(noteRecord, r.seq, note.fields)
}

// settle deletes the note of a record that is applied or lost.
func (n *notes) settle(r *record) {
	if n.ledger == nil {
		return
	}
	n.ledger.Delete(ledger.Key{Kind: noteRecord, ID: r.seq})
	for i := range r.touched {
		ino := r.touched[i].Ino
		if n.rests[ino]--; n.rests[ino] <= 0 {
			delete(n.rests, ino)
			n.ledger.Delete(ledger.Key{Kind: noteBase, ID: uint64(ino)})
		}
	}
}

// acknowledge notes that the leader has applied the records up to the end of batch. noteDone says
// so atomically, because the updates that follow take many steps.
func (n *notes) acknowledge(batch []*record) {
	if n.ledger == nil {
		return
	}
	n.setNumber(noteDone, 0, batch[len(batch)-1].seq)
	for _, r := range batch {
		for _, t := range r.touched {
			if !r.lost && t.Changed && n.rests[t.Ino] > 0 {
				n.setNumber(noteBase, uint64(t.Ino), t.Version)
			}
		}
	}
}

// flush returns a function that notes the slot and sequence number under which batch is sent.
func (n *notes) flush(batch []*record) func(slot uint32, seq uint64) {
	if n.ledger == nil {
		return nil
	}
	return func(slot uint32, seq uint64) {
		note := flushNote{First: batch[0].seq, Records: uint64(len(batch)), Slot: slot, Seq: seq}
		n.set(noteFlush, 0, note.fields)
	}
}

// clear deletes all notes of the journal.
func (n *notes) clear() {
	n.rests = map[honeyant.Ino]int{}
	for _, kind := range []uint16{noteRecord, noteBase, noteFlush, noteDone} {
		for id := range n.ledger.All(kind, 0) {
			n.ledger.Delete(ledger.Key{Kind: kind, ID: id})
		}
	}
}

// number decodes a note written by setNumber.
func number(value []byte) (n uint64) {
	if wire.Receive(value, func(c *wire.Codec) { wire.Uint(c, &n) }) != nil {
		return 0
	}
	return n
}

// left is the journal of an earlier process.
type left struct {
	done    uint64 // the last record that was acknowledged
	old     []uint64
	records []*record // the records after done
	base    map[honeyant.Ino]uint64
	flush   flushNote
}

// read loads the journal that an earlier process left.
func (n *notes) read() (l left, err error) {
	l.base = map[honeyant.Ino]uint64{}
	for _, value := range n.ledger.All(noteDone, 0) {
		l.done = number(value)
	}
	for ino, value := range n.ledger.All(noteBase, 0) {
		l.base[honeyant.Ino(ino)] = number(value)
	}
	for _, value := range n.ledger.All(noteFlush, 0) {
		if err := wire.Receive(value, l.flush.fields); err != nil {
			return l, err
		}
	}
	for seq, value := range n.ledger.All(noteRecord, 0) {
		var note recordNote
		if err := wire.Receive(value, note.fields); err != nil {
			return l, err
		}
		if seq > l.done {
			r := &record{rec: note.JournalRecord, seq: seq, at: time.Now(), bytes: recordCost + int64(len(value)), touched: note.Touched}
			if mayLock(r.rec.Op) {
				r.request = note.Request
			}
			l.records = append(l.records, r)
			continue
		}
		l.old = append(l.old, seq)
		for _, t := range note.Touched {
			if t.Changed {
				l.base[t.Ino] = max(l.base[t.Ino], t.Version)
			}
		}
	}
	slices.SortFunc(l.records, func(a, b *record) int { return int(a.seq) - int(b.seq) })
	if len(l.records) == 0 || l.records[0].seq != l.flush.First {
		l.flush = flushNote{}
	}
	return l, nil
}

// Flushing returns the slot and sequence number of the Flush that an earlier process had in flight.
// ok is false if there was none.
func Flushing(l *ledger.Ledger) (slot uint32, seq uint64, ok bool) {
	n := notes{ledger: l}
	left, err := n.read()
	return left.flush.Slot, left.flush.Seq, err == nil && left.flush.Records > 0
}
