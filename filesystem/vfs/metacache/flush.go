package metacache

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
)

// The leader must get the journal's records in order, and may refuse some. One batch is in flight
// at a time, and a record stays in the journal until its outcome is known or the journal is given
// up. A loss is reported before anybody who waits for that record wakes, so no fsync succeeds over
// it.

// Run flushes the journal whenever records are due, until the volume is closed.
func (fl *flusher) Run() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		fl.sending <- struct{}{} // DropFenced holds it only for a moment
		s, batch, wait := fl.due()
		if len(batch) > 0 {
			fl.retake(s)
			fl.takeOvertaken(s)
			fl.send(s, batch)
		}
		fl.sending.Give()
		if len(batch) > 0 || s != nil && fl.taker.refill(s) {
			continue
		}
		timer.Reset(wait)
		select {
		case <-fl.journal.wake:
		case <-timer.C:
			if wait == restTime {
				fl.evictor.evictDirectories(s, restingOverBudget)
			}
		case <-fl.o.Context.Done():
			return
		}
	}
}

// due returns the records for the next Flush, which stay in the journal. If none is due, it returns
// how long to wait.
func (fl *flusher) due() (s *session.Session, batch []*record, wait time.Duration) {
	fl.mu.Lock()
	defer fl.mu.Unlock()
	if fl.held.owner != nil && fl.held.owner.Over() {
		return nil, nil, time.Hour // Adopt wakes the flusher
	}
	if fl.held.owner == nil || len(fl.journal.records) == 0 {
		if fl.held.shadow.Bytes() > restingOverBudget*fl.o.Memory {
			return fl.held.owner, nil, restTime
		}
		return fl.held.owner, nil, time.Hour
	}
	batch, wait = fl.journal.nextBatch()
	return fl.held.owner, batch, wait
}

// send flushes one batch and handles the result. It waits out any outage, and NoSpace for up to
// Options.SpaceWait. If that fails or the outcome cannot be learnt, it gives up the whole journal.
func (fl *flusher) send(s *session.Session, batch []*record) {
	began := time.Now()
	reply, err := fl.ask(s, batch)
	answered := time.Now()
	for backoff := wait.Backoff(20 * time.Millisecond); honeyant.KindOf(err) == honeyant.NoSpace && time.Since(answered) < fl.o.SpaceWait; {
		if backoff.Wait(fl.o.Context) != nil {
			break
		}
		reply, err = fl.ask(s, batch)
	}
	fl.flushes.Add(1)
	if took := int64(time.Since(began)); took > fl.slowest.Load() {
		fl.slowest.Store(took)
	}
	fl.mu.Lock()
	least := max(1, fl.journal.passes)
	fl.mu.Unlock()
	switch kind := honeyant.KindOf(err); {
	case err == nil:
		fl.acknowledge(s, batch, reply)
	case kind == honeyant.Fenced:
		fl.o.Files.Fence(s)
		if !errors.Is(err, meta.ErrExpired) {
			fl.giveUp(s, err)
		}
	case session.OutcomeUnknown(err) || kind == honeyant.NoSpace:
		fl.giveUp(s, err)
	case len(batch) > least: // the batch is too large, or one record is bad
		fl.send(s, batch[:max(least, len(batch)/2)])
	default:
		fl.acknowledge(s, batch[:1], &meta.FlushReply{Refused: []meta.Refusal{{Kind: kind}}})
	}
}

// ask sends a batch under its leases. If those are lost, it sends it with its premises.
func (fl *flusher) ask(s *session.Session, batch []*record) (*meta.FlushReply, error) {
	// The low-water mark is also below the chunks of these records.
	op := &meta.Flush{Volume: fl.o.Volume, LowWater: s.Chunks.LowWater(), Records: make([]meta.JournalRecord, 0, len(batch))}
	for _, r := range batch {
		op.Records = append(op.Records, r.rec)
	}
	op.Whole = fl.o.late() && !slices.ContainsFunc(batch, func(r *record) bool { return r.premise == nil })
	unleased := fl.unleased(batch)
	if !op.Whole || len(unleased) == 0 {
		reply, err := fl.call(s, batch, op)
		if !op.Whole || honeyant.KindOf(err) != honeyant.Stale {
			return reply, err
		}
		unleased = batch
	}
	fl.distrust(s, unleased)
	return fl.call(s, batch, fl.lateFlush(s, batch))
}

func (fl *flusher) call(s *session.Session, batch []*record, op *meta.Flush) (*meta.FlushReply, error) {
	fl.mu.Lock()
	if fl.held.owner == s && len(fl.journal.records) >= len(batch) && fl.journal.records[0] == batch[0] {
		fl.journal.sent = len(batch)
	}
	fl.mu.Unlock()
	ctx, cancel := session.Patient(fl.o.Context)
	defer cancel()
	r, held, err := s.Leases.DoLeased(ctx, op, meta.Want{Settled: func() { s.Unsettled.Add(-1) }, Sending: fl.journal.notes.flush(batch)})
	if held.Open {
		s.Unsettled.Add(1)
	}
	reply, ok := r.(*meta.FlushReply)
	if err == nil && !ok {
		err = honeyant.E("volume.Flush", honeyant.Internal, "", fmt.Errorf("reply has type %T", r))
	}
	return reply, err
}

// acknowledge removes the records that the leader has applied or refused. It reports losses first.
func (fl *flusher) acknowledge(s *session.Session, batch []*record, reply *meta.FlushReply) {
	if reply.NoLogs && fl.o.EndLogs != nil {
		fl.o.EndLogs() // while the records are pending, no log that they name is used
	}
	batch, refused := decidedBy(batch, reply)
	fl.resolveAll(s, batch, conflictsOf(batch, reply, refused))
	err := honeyant.E("volume.Flush", honeyant.Unavailable, "", errRefused)
	for r, why := range refused {
		fl.o.Log.Error("the leader rejected a change that was made under a lease", "op", r.rec.Op.Code().String(), "error", why)
		if why == honeyant.NoSpace {
			err = honeyant.E("volume.Flush", honeyant.NoSpace, "", why)
		}
	}
	var lost []*record
	for {
		more, ours := fl.takeOffDecided(s, batch, refused, reply.Full)
		if !ours {
			return // the whole journal is already lost
		}
		if len(more) == 0 {
			break
		}
		fl.tellLost(more, err)
		lost = append(lost, more...)
	}
	var deleted []honeyant.Ino
	for some := range slices.Chunk(batch, lockBatch) {
		fl.mu.Yield()
		deleted = append(deleted, fl.cache.handOver(func() []honeyant.Ino { return fl.dropDeleted(s, some) })...)
	}
	if len(lost) > 0 {
		fl.returner.startReturn(s, fl.inodesOf(lost))
	}
	fl.returner.returnDeleted(s, deleted)
	fl.evictor.start(s)
}

// takeOffDecided removes a batch from the journal. If it finds lost records that have not been
// reported, it returns those instead and removes nothing. ours is false if the batch is no longer
// in the journal.
func (fl *flusher) takeOffDecided(s *session.Session, batch []*record, refused map[*record]honeyant.Kind, full bool) (lost []*record, ours bool) {
	fl.mu.Lock()
	defer fl.mu.Unlock()
	if fl.held.owner != s || len(fl.journal.records) < len(batch) || fl.journal.records[0] != batch[0] {
		return nil, false
	}
	lost = fl.journal.markLost(fl.held.shadow, len(batch), refused)
	if len(lost) > 0 {
		return lost, true
	}
	if full {
		fl.fullUntil = time.Now().Add(fullPause)
	}
	fl.journal.notes.acknowledge(batch)
	for n, r := range fl.journal.records {
		if n >= len(batch) && !r.lost {
			continue
		}
		fl.journal.settle(s, r)
		if !r.applied() {
			continue
		}
		for _, t := range r.touched {
			// Keep the version of inodes that are held, or deleted by a later record.
			if t.Changed && (fl.held.shadow.Has(t.Ino) || fl.journal.pending[t.Ino] > 0) {
				fl.held.base[t.Ino] = t.Version
			}
		}
	}
	fl.journal.takeOff(len(batch))
	fl.journal.sent = 0
	return nil, true
}

// dropDeleted drops the deleted inodes that a batch touched, and returns those whose leases must go
// back to the leader. mu is held.
func (fl *flusher) dropDeleted(s *session.Session, batch []*record) (gone []honeyant.Ino) {
	if fl.held.owner != s {
		return nil
	}
	for _, r := range batch {
		for _, t := range r.touched {
			if !t.Changed || fl.journal.pending[t.Ino] > 0 {
				continue
			}
			if fl.held.shadow.Unlinked(t.Ino) && !fl.held.isOpen(t.Ino) {
				fl.held.shadow.Drop(t.Ino)
			}
			if !fl.held.shadow.Has(t.Ino) {
				delete(fl.held.base, t.Ino)
				if t.Deleted { // otherwise whoever dropped it returns the lease
					gone = append(gone, t.Ino)
					fl.held.unreturned[t.Ino]++ // a replaced file can still be examined and opened
				}
			}
		}
	}
	return gone
}
