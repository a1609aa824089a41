package metacache

import (
	"errors"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
	keys "github.com/honeyant/honeyant/meta/record"
)

// A change can be lost after its call has returned: the leader refuses it, or the session ends. No
// such loss may be silent. It is reported on each inode that the record changed, before the record
// leaves the journal and its waiters wake.

// decidedBy returns the records that the reply to a Flush decides, and which of them were refused
// and why. A reply holds a limited number of refusals. If it is full, the leader did not evaluate
// the records after the last one, and they are flushed again.
func decidedBy(batch []*record, reply *meta.FlushReply) (these []*record, refused map[*record]honeyant.Kind) {
	if len(reply.Refused) == 0 && len(reply.Conflicts) == 0 {
		return batch, nil
	}
	refused = map[*record]honeyant.Kind{}
	last := 0
	for _, r := range reply.Refused {
		last = int(r.Index)
		if last < len(batch) {
			refused[batch[last]] = r.Kind
		}
	}
	if reply.Rest {
		batch = batch[:min(max(last+1, int(reply.Decided)), len(batch))]
	}
	return batch, refused
}

// tellLost reports a loss on each file and directory that the records changed, which also drops its
// uncommitted bytes. Call it before waking those who wait for the records.
func (fl *flusher) tellLost(lost []*record, err error) { fl.tellWith(lost, err, fl.o.Files.Lose) }

// tellWith is tellLost with another way to report.
func (fl *flusher) tellWith(lost []*record, err error, tell func(session.Loss)) {
	fl.mu.Lock()
	fl.revive(lost...)
	fl.mu.Unlock()
	for _, r := range lost {
		// A repeated removal could hit a name that another machine has made since.
		if r.request != 0 && (r.refused || namesFile(r.rec.Op)) {
			fl.requests.undo(r.request)
		}
	}
	// A refused record that its caller awaits is no loss: the caller retries or fails.
	lost = slices.DeleteFunc(slices.Clone(lost), func(r *record) bool { return r.awaited && r.refused })
	for _, l := range lossesOf(lost) {
		l.Err = honeyant.E("volume.Flush", honeyant.KindOf(err), fmt.Sprintf("inode %d", l.Ino), err)
		tell(l)
	}
	fl.lost.Add(uint64(len(lost)))
}

// inodesOf lists the inodes that records read or changed.
func (fl *flusher) inodesOf(records []*record) (files []lease.OpenFile) {
	seen := map[honeyant.Ino]bool{}
	for _, r := range records {
		for i := range r.touched {
			if ino := r.touched[i].Ino; !seen[ino] {
				seen[ino] = true
				files = append(files, lease.OpenFile{Volume: fl.o.Volume, Ino: ino})
			}
		}
	}
	return files
}

// lossesOf adds up what records have changed, by inode. It leaves out what callers make again.
func lossesOf(lost []*record) map[honeyant.Ino]session.Loss {
	all := map[honeyant.Ino]session.Loss{}
	for _, r := range lost {
		if r.repeated {
			continue
		}
		commit, _ := r.rec.Op.(*meta.Commit)
		mk, _ := r.rec.Op.(*meta.Make)
		touched := r.touched
		if r.copy != nil {
			touched = []keys.Touched{{Ino: r.premise.Subject.Ino, Changed: true}}
		}
		for i := range touched {
			ino := touched[i].Ino
			if !touched[i].Changed {
				continue
			}
			l := all[ino]
			l.Ino = ino
			switch {
			case commit != nil:
				for n := range commit.Extents {
					l.Bytes += int64(commit.Extents[n].Length)
				}
			case mk != nil && ino == r.rec.Ino:
				l.Dir = mk.Parent
				l.Name = mk.Name
				fallthrough
			default:
				l.Changes++
			}
			all[ino] = l
		}
	}
	return all
}

var errOver = honeyant.E("", honeyant.Unavailable, "", errors.New("the session of the last daemon is over"))

var errRefused = errors.New("refused by the leader: the lease was lost to somebody else")

// giveUp declares the whole journal lost, and returns all exclusive leases.
func (fl *flusher) giveUp(s *session.Session, err error) {
	var held []lease.OpenFile
	count := 0
	for first := true; ; first = false {
		fl.mu.Lock()
		if fl.held.owner != s {
			fl.mu.Unlock()
			return
		}
		if first {
			held = fl.freezeLeases()
		}
		lost := fl.journal.markAllLost()
		if len(lost) == 0 {
			break
		}
		fl.mu.Unlock()
		count += len(lost)
		fl.tellLost(lost, err)
	}
	for _, r := range fl.journal.records {
		for _, id := range r.chunks {
			if !session.OutcomeUnknown(err) { // else its counters stay pending (V7)
				s.Settle(id)
			}
		}
	}
	fl.discard()
	fl.mu.Unlock()
	fl.o.Log.Error("changes of names and attributes are lost", "records", count, "error", err)
	fl.returner.startReturn(s, held)
}

// freezeLeases stops local changes under all leases, and lists every lease that the leader counts.
// That includes those on inodes whose deletion it has not received. mu is held.
func (fl *flusher) freezeLeases() (held []lease.OpenFile) {
	add := func(ino honeyant.Ino) { held = append(held, lease.OpenFile{Volume: fl.o.Volume, Ino: ino}) }
	fl.held.shadow.Inodes(func(ino honeyant.Ino) {
		fl.held.shadow.Leave(ino)
		add(ino)
	})
	for ino := range fl.journal.pending {
		if !fl.held.shadow.Has(ino) {
			add(ino)
		}
	}
	for ino := range fl.returner.unused.inos {
		if !fl.held.shadow.Has(ino) && fl.journal.pending[ino] == 0 {
			add(ino)
		}
	}
	return held
}

// LoseAll marks the journal of the dead session s as lost, and returns the losses by inode. A dead
// session adds no more records.
func (fl *flusher) LoseAll(s *session.Session) map[honeyant.Ino]session.Loss {
	fl.mu.Lock()
	defer fl.mu.Unlock()
	if fl.held.owner != s {
		return nil
	}
	lost := fl.journal.markAllLost()
	fl.lost.Add(uint64(len(lost)))
	fl.revive(lost...)
	return lossesOf(lost)
}

// Reset discards what session s held, and wakes the waiters. Report its losses first.
func (fl *flusher) Reset(s *session.Session) {
	fl.mu.Lock()
	defer fl.mu.Unlock()
	if fl.held.owner == s {
		fl.discard()
		fl.held.owner = nil
	}
}

// discard drops the journal and all state under exclusive leases. mu is held.
func (fl *flusher) discard() {
	fl.dropHeld()
	fl.journal.clear()
}

// dropHeld drops all state under exclusive leases. mu is held.
func (fl *flusher) dropHeld() {
	fl.held.clear()
	fl.copies = copies{}
	fl.taker.refused = RefusedLeases{}
	fl.usage.forgetGuesses()
	fl.returner.writebacks = map[honeyant.Ino]func() bool{}
	fl.returner.unused = unusedLeases{inos: map[honeyant.Ino]struct{}{}}
}

// Lost counts the changes that were lost.
func (fl *flusher) Lost() uint64 { return fl.lost.Load() }
