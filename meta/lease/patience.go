package lease

import (
	"time"

	"github.com/honeyant/honeyant"
)

// Patience makes a Table wait longer for silent sessions. It only delays a revocation that would be
// allowed already, and sessions do not use their leases any longer because of it. So every answer
// is safe.
type Patience interface {
	// Wait returns how long after its last renewal a session keeps its exclusive leases.
	Wait() time.Duration
	// Expects reports whether a session of an earlier epoch may come back with leases.
	Expects(honeyant.SessionID) bool
}

// patiencePoll is how often the table asks Patience again while calls wait for it.
const patiencePoll = 100 * time.Millisecond

// reprieves applies a table's Patience. Guarded by the table's lock.
type reprieves struct {
	table  *Table
	silent map[honeyant.SessionID]time.Time // the last renewal of those whose term ran out
}

// spares reports whether an exclusive lease stays although its session has no term.
func (r *reprieves) spares(x *exclusive) bool {
	t := r.table
	renewed, silent := r.silent[x.id]
	if !silent || t.o.Patience == nil || t.retired[x.id] || t.x.closed[x.id] {
		return false
	}
	return time.Since(renewed) < t.o.Patience.Wait() && waited(x.since) < t.o.RecallLimit
}

// revokeOverdue revokes the wanted leases of silent sessions that are no longer spared. It reports
// whether any wanted lease is still spared.
func (r *reprieves) revokeOverdue() (spared bool) {
	t := r.table
	for x := range t.x.wanted {
		switch {
		case t.sessions[x.id] != nil:
		case r.spares(x):
			spared = true
		default:
			t.endExclusive(x, true)
		}
	}
	return spared
}

// recallSpared repeats in a session's new term the recalls that it has missed.
func (r *reprieves) recallSpared(s *session) {
	t := r.table
	delete(r.silent, s.id)
	for _, x := range t.x.sessions[s.id] {
		if x.recalled {
			x.seq = s.push(recallItem{file: x.file, exclusive: true})
		}
	}
}

// prolongsGrace reports whether the grace period goes on although all earlier leases are over.
func (r *reprieves) prolongsGrace() bool {
	t := r.table
	if t.o.Patience == nil || time.Since(t.born) >= t.o.Patience.Wait() {
		return false
	}
	for id := range t.unheard {
		if !t.retired[id] && t.o.Patience.Expects(id) {
			return true
		}
	}
	return false
}
