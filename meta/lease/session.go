package lease

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
)

// A session that has died or is cut off acknowledges no recall, so leases must also end by time.
// The table keeps them longer than the session may use them (see life). A new leader does not know
// the earlier leases. It waits until every session has answered, or those leases have run out.

// session holds a session's leases for one term. A term lasts from a first renewal until the
// session is silent for too long.
type session struct {
	id     honeyant.SessionID
	term   uint64
	until  time.Time           // when its leases lapse without another renewal
	files  map[OpenFile]uint64 // shared leases, each with the value of grants at its last grant
	grants uint64
	seq    uint64        // of the newest recall
	queue  []recallItem  // unacknowledged recalls, with consecutive seqs
	ready  chan bool     // wakes the pending poll (see Answer); nil if there is none
	ended  chan struct{} // closed when the term is over
	// dismissed is set if the session ignored a recall for too long. Its term is not renewed.
	dismissed bool
	patches   bool // its last poll had Ack.Tells
	renewed   time.Time
}

// RenewFor records that a session is alive for ttl, and returns its lease term. It never shortens
// an earlier renewal. epoch is the newest epoch that the session knows. If want is false, the
// session has dropped all leases of every epoch and wants none. claimed reports that this was the
// last session to reclaim its exclusive leases.
func (t *Table) RenewFor(id honeyant.SessionID, epoch uint64, want bool, ttl time.Duration) (term uint64, claimed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if want && epoch != t.epoch {
		return 0, false
	}
	claimed = t.claimed(id)
	delete(t.unheard, id)
	if len(t.unheard) == 0 {
		t.endGrace()
	}
	if !want {
		t.disown(id, func(*exclusive) bool { return true })
		t.revived(id)
	}
	s := t.sessions[id]
	if s != nil && (!want || t.lapsed(s)) {
		t.drop(s)
		s = nil
	}
	if !want || t.retired[id] || s != nil && s.dismissed {
		return 0, claimed
	}
	if s == nil {
		t.terms++ // starts at epoch<<24, so terms do not repeat across epochs
		s = &session{id: id, term: t.terms, files: map[OpenFile]uint64{}, ended: make(chan struct{})}
		t.sessions[id] = s
		t.reprieves.recallSpared(s)
		t.wakeExpiry()
	}
	s.renewed = time.Now()
	if until := time.Now().Add(life(ttl)); until.After(s.until) {
		s.until = until
	}
	if t.grace && t.o.Revocations.bars(id) {
		return 0, claimed // the term keeps its claims from being revoked when the grace period ends
	}
	return s.term, claimed
}

// Renewing returns the number of sessions whose leases are in force.
func (t *Table) Renewing() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.sessions)
}

// lapsed reports whether a session has been silent for so long that it cannot be using its leases.
func (t *Table) lapsed(s *session) bool { return !time.Now().Before(s.until) }

// life returns how long the table keeps leases after it receives a renewal. That is longer than the
// session may use them: the session counts from when it sent the renewal, and clocks may run at
// different speeds.
func life(ttl time.Duration) time.Duration { return ttl * 3 / 2 }

// drop ends a session's term and all its shared leases. Its exclusive leases become suspect.
func (t *Table) drop(s *session) {
	delete(t.sessions, s.id)
	t.keepOpens(s)
	for f := range s.files {
		t.remove(s, f, false)
	}
	queue := s.queue
	s.queue = nil
	for _, item := range queue {
		t.release(item.waiting)
	}
	s.notify(false)
	if !s.dismissed && !t.x.closed[s.id] {
		t.reprieves.silent[s.id] = s.renewed
	}
	t.suspect(s.id)
	close(s.ended)
}

func (t *Table) endGrace() {
	if t.grace {
		t.grace = false
		t.o.Revocations.endGrace(t.unheard)
		barriers := t.inGrace
		t.inGrace = nil
		t.release(barriers)
		close(t.x.graceOver)
	}
}

// Run expires the leases of silent sessions, and ends the grace period. It returns when ctx ends.
func (t *Table) Run(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-t.wake:
		}
		if again := t.expire(); again > 0 {
			timer.Reset(again)
		}
	}
}

// expire ends the terms and the grace period that have run out. It returns the time until the next
// deadline, or 0 if there is none.
func (t *Table) expire() (again time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	next := func(d time.Duration) {
		if again == 0 || d < again {
			again = d
		}
	}
	if t.grace {
		if left := life(max(t.o.TTL, t.o.EarlierTTL)) - time.Since(t.born); left > 0 {
			next(left)
		} else if t.reprieves.prolongsGrace() {
			next(patiencePoll)
		} else {
			t.endGrace()
		}
	}
	if left := t.dismiss(); left > 0 {
		next(left)
	}
	for _, s := range t.sessions {
		if left := time.Until(s.until); left > 0 {
			next(left)
		} else {
			t.drop(s)
		}
	}
	if t.reprieves.revokeOverdue() {
		next(patiencePoll)
	}
	return again
}

// Retire stops a session from getting or renewing leases. It returns a channel that is closed when
// the session's term ends, or nil if it has no term.
func (t *Table) Retire(id honeyant.SessionID) <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.retired[id] = true
	if s := t.sessions[id]; s != nil {
		return s.ended
	}
	return nil
}

// Restore undoes Retire.
func (t *Table) Restore(id honeyant.SessionID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.retired, id)
}

// wakeExpiry makes Run recompute its next deadline.
func (t *Table) wakeExpiry() { wait.Wake(t.wake) }

// EndSession ends a closed session's exclusive leases, as soon as it can no longer use them: at
// once if it has no term, or else when the term ends.
func (t *Table) EndSession(id honeyant.SessionID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.x.closed[id] = true
	delete(t.reprieves.silent, id)
	t.claimed(id)
	t.revived(id)
	if t.sessions[id] == nil {
		t.disown(id, func(*exclusive) bool { return true })
	}
}

// suspect handles a session's exclusive leases when its term ends. Recalled ones are revoked,
// unless they are spared. The others stay until another session wants them or this one is closed.
func (t *Table) suspect(id honeyant.SessionID) {
	if len(t.x.sessions[id]) > 0 && t.x.lapsed[id] == nil && !t.x.closed[id] {
		t.x.lapsed[id] = make(chan struct{})
	}
	for _, x := range t.x.sessions[id] {
		x.seq = 0
		switch {
		case !t.owns(x):
		case t.x.closed[id]:
			t.endExclusive(x, false)
		case x.recalled && !t.reprieves.spares(x):
			t.endExclusive(x, true)
		}
	}
}

// dismiss stops renewing the terms of sessions that have ignored a recall for RecallLimit. Once
// such a term lapses, its leases are out of use and can be revoked. dismiss returns the time until
// the next such deadline, or 0 if there is none.
func (t *Table) dismiss() (again time.Duration) {
	for x := range t.x.wanted {
		s := t.sessions[x.id]
		if s == nil || s.dismissed {
			continue
		}
		left := t.o.RecallLimit - time.Since(x.since)
		if left <= 0 {
			s.dismissed = true
			t.logHolder("a session ignores a recall; its leases will not be renewed", x)
		} else if again == 0 || left < again {
			again = left
		}
	}
	return again
}
