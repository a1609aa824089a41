package lease

import (
	"maps"
	"slices"

	"github.com/honeyant/honeyant"
)

// revocations lists the sessions that may claim an exclusive lease which they have lost. The next
// leader cannot tell such a claim from a true one, and others may still read the inode under this
// leader's leases. So the list is committed before anybody uses the inode, and the next leader
// bars these sessions until its grace period ends. Guarded by the table's lock.
type revocations struct {
	sessions map[honeyant.SessionID]struct{}
	listed   chan struct{} // closed when all are in the committed list; nil if they are already
}

// noteRevoked adds a session to the list.
func (t *Table) noteRevoked(id honeyant.SessionID) {
	r := &t.revoked
	if _, known := r.sessions[id]; known || t.o.Revoking == nil {
		return
	}
	if r.sessions == nil {
		r.sessions = map[honeyant.SessionID]struct{}{}
	}
	if r.sessions[id] = struct{}{}; r.listed == nil {
		r.listed = make(chan struct{})
	}
	t.listRevoked()
}

func (t *Table) listRevoked() {
	if t.o.Revoking != nil {
		t.o.Revoking()
	}
}

// Revoked returns the list to commit, in order.
func (t *Table) Revoked() []honeyant.SessionID {
	t.mu.Lock()
	defer t.mu.Unlock()
	list := slices.Collect(maps.Keys(t.revoked.sessions))
	if t.grace {
		list = append(list, t.o.Revoked...)
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// Listed records that a result of Revoked is committed.
func (t *Table) Listed(list []honeyant.SessionID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r, all := &t.revoked, true
	for id := range r.sessions {
		if t.o.Ended(id) {
			delete(r.sessions, id)
		} else if !slices.Contains(list, id) {
			all = false
		}
	}
	if all && r.listed != nil {
		close(r.listed)
		r.listed = nil
	}
}

// barred reports whether a session must not use the leases that it has reclaimed yet.
func (t *Table) barred(id honeyant.SessionID) bool {
	return t.grace && slices.Contains(t.o.Revoked, id)
}

// pause returns a channel for which every call that uses an inode must wait, or nil.
func (t *Table) pause() <-chan struct{} {
	if t.grace {
		return t.x.graceOver
	}
	return t.revoked.listed
}
