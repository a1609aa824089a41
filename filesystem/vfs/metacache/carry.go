package metacache

import (
	"context"
	"maps"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
)

// A session may expire while its journal still has changes. The next session takes them over, and
// sets those aside that relied on a lock or an owned directory that is lost. Until all are flushed,
// no call uses the new session's exclusive leases.

// MarkFenced marks the records of an ended session for which fenced is true. It calls fenced
// without the lock, with the inode that a record changes, or 0 for a new one.
func (fl *flusher) MarkFenced(fenced func(honeyant.Ino, Origin) bool) {
	fl.mu.Lock()
	records, passes, spared := slices.Clone(fl.journal.records), fl.journal.passes, fl.spared
	fl.mu.Unlock()
	for n, r := range records {
		// Passes belong to a database's sync log, which the leader replays.
		if n < passes && r.seq > spared || r.premise == nil || fenced(r.premise.Subject.Ino, r.origin) {
			fl.mu.Lock()
			r.fenced = true
			fl.mu.Unlock()
		}
	}
}

// DropFenced waits for the outcome of the ended session's last Flush. It then sets aside the marked
// records and those that build on them, and reports that.
func (fl *flusher) DropFenced(ctx context.Context, s *session.Session, cause error) error {
	if err := fl.sending.Take(ctx); err != nil {
		return err
	}
	defer fl.sending.Give()
	fl.setFencedAside(s, cause)
	fl.mu.Lock()
	defer fl.mu.Unlock()
	if fl.held.owner != s {
		return nil
	}
	j := fl.journal
	j.notes.write().Flush(handover.Flush{}) // its slot means nothing in the next session
	j.sent = 0
	j.resend = 0
	j.takeOff(0)
	return nil
}

// carry keeps the journal for a new session, which holds nothing yet. mu is held.
func (fl *flusher) carry() {
	returning := fl.held.returning // callers that wait for the journal still count on it
	fl.dropHeld()
	fl.held.returning = returning
	fl.journal.order.carried = slices.AppendSeq(fl.journal.order.carried, maps.Keys(fl.journal.order.overtaken))
	fl.journal.forgetOrder()
	fl.journal.carried = fl.journal.made
	fl.journal.passes = len(fl.sparedPasses())
	fl.journal.wantAll()
	fl.journal.wakeFlusher()
}
