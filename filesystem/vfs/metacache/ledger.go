package metacache

import (
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/meta/metaclient"
)

// The journal is mirrored in the ledger so that it outlives the process. The next process resumes
// the session and flushes what is left.

// notes is the journal's copy in the ledger. Without a ledger, the journal is lost with the
// process. It is guarded by State.mu.
type notes struct {
	ledger *handover.Ledger
	rests  map[honeyant.Ino]int // number of records that depend on each inode
}

func (n *notes) write() handover.Writer { return handover.To(n.ledger) }

// record writes a record to the ledger, before its change becomes visible. request is the program's
// call that made it.
func (n *notes) record(r *record, base map[honeyant.Ino]uint64, request uint64) {
	if n.ledger == nil {
		return
	}
	for i := range r.touched {
		ino := r.touched[i].Ino
		n.rests[ino]++
		if n.rests[ino] == 1 {
			if version, ok := base[ino]; ok {
				n.write().Base(ino, version)
			}
		}
	}
	n.write().Change(&handover.Change{JournalRecord: r.rec, Touched: r.touched, Request: request, Seq: r.seq})
}

// rewrite replaces the note of a record whose operation has changed.
func (n *notes) rewrite(r *record) {
	n.write().Change(&handover.Change{JournalRecord: r.rec, Touched: r.touched, Seq: r.seq})
}

// settle deletes the note of a record that is applied or lost.
func (n *notes) settle(r *record) {
	if n.ledger == nil {
		return
	}
	n.write().DropChange(r.seq)
	for i := range r.touched {
		ino := r.touched[i].Ino
		n.rests[ino]--
		if n.rests[ino] <= 0 {
			delete(n.rests, ino)
			n.write().DropBase(ino)
		}
	}
}

// acknowledge notes that the leader has applied the records up to the end of batch. One record
// says so atomically, because the updates that follow take many steps.
func (n *notes) acknowledge(batch []*record) {
	if n.ledger == nil {
		return
	}
	n.write().Done(batch[len(batch)-1].seq)
	newest := map[honeyant.Ino]uint64{}
	for _, r := range batch {
		for _, t := range r.touched {
			if r.applied() && t.Changed {
				newest[t.Ino] = t.Version
			}
		}
	}
	for ino, version := range newest {
		if n.rests[ino] > 0 {
			n.write().Base(ino, version)
		}
	}
}

// flush returns a function that notes the slot and sequence number under which batch is sent.
func (n *notes) flush(batch []*record) func(slot uint32, seq uint64) {
	if n.ledger == nil {
		return nil
	}
	return func(slot uint32, seq uint64) {
		n.write().Flush(handover.Flush{First: batch[0].seq, Changes: uint64(len(batch)), Sent: metaclient.Sent{Slot: slot, Seq: seq}})
	}
}

// clear deletes all notes of the journal.
func (n *notes) clear() {
	n.rests = map[honeyant.Ino]int{}
	n.write().DropJournal()
}

// recordsOf converts the changes that an earlier process left.
func recordsOf(changes []handover.Change) (all []*record) {
	for _, c := range changes {
		r := &record{rec: c.JournalRecord, seq: c.Seq, at: time.Now(), bytes: recordCost + int64(c.Size), touched: c.Touched}
		r.repeated = c.Request == handover.Repeated
		if !r.repeated && mayLock(r.rec.Op) {
			r.request = c.Request
		}
		all = append(all, r)
	}
	return all
}
