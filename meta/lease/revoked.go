package lease

import (
	"maps"
	"slices"
	"sync"

	"github.com/honeyant/honeyant"
)

// Revocations lists the sessions that may claim an exclusive lease which they have lost. The next
// leader cannot tell such a claim from a true one, and others may still read the inode under this
// leader's leases. So the list is committed before anybody uses the inode, and the next leader
// bars these sessions until its grace period ends. Safe for concurrent use; nil keeps no list.
type Revocations struct {
	changed func()

	mu       sync.Mutex           // guards below; taken under the table's lock
	earlier  []honeyant.SessionID // barred; nil after the grace period
	sessions map[honeyant.SessionID]struct{}
	listed   chan struct{} // closed when all are in the committed list; nil if they are already
}

// NewRevocations begins with the list that an earlier leader committed. changed must not block. It
// asks for List to be committed, and then for a call of Listed.
func NewRevocations(earlier []honeyant.SessionID, changed func()) *Revocations {
	return &Revocations{changed: changed, earlier: earlier, sessions: map[honeyant.SessionID]struct{}{}}
}

// note adds a session to the list.
func (r *Revocations) note(id honeyant.SessionID) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, known := r.sessions[id]; known {
		return
	}
	r.sessions[id] = struct{}{}
	if r.listed == nil {
		r.listed = make(chan struct{})
	}
	r.changed()
}

// endGrace replaces the earlier leader's list by the sessions that have not answered.
func (r *Revocations) endGrace(unheard map[honeyant.SessionID]struct{}) {
	if r == nil {
		return
	}
	for id := range unheard {
		r.note(id)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.earlier = nil
	r.changed()
}

// bars reports whether a session must wait for the end of the grace period before it uses the
// leases that it has reclaimed.
func (r *Revocations) bars(id honeyant.SessionID) bool {
	if r == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Contains(r.earlier, id)
}

// unlisted returns a channel that is closed when the list is committed, or nil if it is.
func (r *Revocations) unlisted() <-chan struct{} {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.listed
}

// List returns the list to commit, in order.
func (r *Revocations) List() []honeyant.SessionID {
	r.mu.Lock()
	defer r.mu.Unlock()
	list := slices.AppendSeq(slices.Clone(r.earlier), maps.Keys(r.sessions))
	slices.Sort(list)
	return slices.Compact(list)
}

// Listed records that a result of List is committed. It forgets the sessions that have ended.
func (r *Revocations) Listed(list []honeyant.SessionID, ended func(honeyant.SessionID) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := true
	for id := range r.sessions {
		if ended(id) {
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

// pause returns a channel for which every call that uses an inode must wait, or nil.
func (t *Table) pause() <-chan struct{} {
	if t.grace {
		return t.x.graceOver
	}
	return t.o.Revocations.unlisted()
}
