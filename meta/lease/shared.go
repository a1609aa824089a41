package lease

import (
	"slices"

	"github.com/honeyant/honeyant"
)

// A Grant says what a session may remember of an answer: everything about the inodes that the
// answer spoke of, but for those in Except, until they are recalled and as long as its leases are
// in force.
type Grant struct {
	Epoch  uint64
	Term   uint64 // of the session's leases, see Renewal; 0: nothing was granted
	Except []OpenFile
}

type sharedLease struct {
	s      *session
	recall uint64 // seq of the recall under way, 0: none
}

// maxRecallQueue bounds the recalls that a session may have outstanding and still get leases.
const maxRecallQueue = 8192

// grantAll gives a session leases on inodes.
func (t *Table) grantAll(id honeyant.SessionID, files []OpenFile) Grant {
	s := t.sessions[id]
	if s == nil || s.dismissed || t.retired[id] || len(s.queue) > maxRecallQueue || t.lapsed(s) {
		return Grant{}
	}
	grant := Grant{Epoch: t.epoch, Term: s.term}
	for _, f := range files {
		if !t.grantOne(s, f) {
			grant.Except = append(grant.Except, f)
		}
	}
	return grant
}

func (t *Table) grantOne(s *session, f OpenFile) bool {
	e := t.inodes[f]
	if e != nil {
		if e.owner != nil {
			return e.owner.id == s.id && !e.owner.recalled
		}
		for i := range e.holders {
			if e.holders[i].s == s {
				return e.holders[i].recall == 0
			}
		}
		if len(e.barriers) > 0 {
			return false
		}
	}
	if t.closedFor(f) || len(t.x.queues[f]) > 0 {
		return false
	}
	if t.held >= 2*t.o.Max {
		return false
	}
	if len(s.files) >= t.share() {
		t.evictOne(s)
	}
	if e == nil {
		e = &leasedInode{}
		t.inodes[f] = e
	}
	e.holders = append(e.holders, sharedLease{s: s})
	s.files[f] = struct{}{}
	t.held++
	return true
}

// share is how many leases one session may have.
func (t *Table) share() int { return max(t.o.Max/max(len(t.sessions), 1), 1) }

// evictOne recalls one lease of the session, whichever comes first.
func (t *Table) evictOne(s *session) {
	for f := range s.files {
		e := t.inodes[f]
		for i := range e.holders {
			if h := &e.holders[i]; h.s == s && h.recall == 0 {
				t.recall(f, h, nil)
				return
			}
		}
	}
}

// remove takes one lease away.
func (t *Table) remove(s *session, f OpenFile) {
	e := t.inodes[f]
	if i := slices.IndexFunc(e.holders, func(h sharedLease) bool { return h.s == s }); i >= 0 {
		e.holders = slices.Delete(e.holders, i, i+1)
	}
	delete(s.files, f)
	t.held--
	t.prune(f)
	t.noHolder(f)
}
