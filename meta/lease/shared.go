package lease

import (
	"maps"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/failpoint"
)

// A shared lease lets a session answer from its cache. No new one is granted while the inode has an
// incomplete change or an exclusive holder, or while a session queues for it. The table is bounded,
// so a session that has its share loses its oldest leases, by a recall like any other.

// A Grant lists the shared leases that come with a reply. The session may cache every inode that
// the reply describes, except those in Except, until it is recalled or the session's leases expire.
type Grant struct {
	Epoch  uint64
	Term   uint64 // the session's lease term (see meta.Renewal); 0: nothing granted
	Except []OpenFile
	// Shared is set for a change of a directory on which another session keeps its lease.
	Shared bool
}

type sharedLease struct {
	s       *session
	recall  uint64        // seq of the recall in progress, 0: none
	granted time.Duration // when a reply last granted it, since Table.born
}

// IdleAfter is how long a shared lease must be unused before it stops counting as use of a
// directory.
const IdleAfter = time.Minute

// holder returns a session's shared lease on the inode, or nil. e may be nil.
func (e *leasedInode) holder(s *session) *sharedLease {
	if e != nil {
		if i := slices.IndexFunc(e.holders, func(h sharedLease) bool { return h.s == s }); i >= 0 {
			return &e.holders[i]
		}
	}
	return nil
}

// maxRecallQueue is the most unacknowledged recalls that a session may have and still get leases.
const maxRecallQueue = 8192

// grantAll gives a session shared leases on as many of the files as it can. A read gets none
// on a directory with an incomplete Patch: it may have missed that change.
func (t *Table) grantAll(id honeyant.SessionID, files []OpenFile, read bool) Grant {
	s := t.sessions[id]
	if s == nil || s.dismissed || t.retired[id] || len(s.queue) > maxRecallQueue || t.lapsed(s) {
		return Grant{}
	}
	grant, now := Grant{Epoch: t.epoch, Term: s.term}, time.Since(t.born)
	for _, f := range files {
		if read && t.inodes[f].patching() || !t.grantOne(s, f, now) {
			grant.Except = append(grant.Except, f)
		}
	}
	return grant
}

func (t *Table) grantOne(s *session, f OpenFile, now time.Duration) bool {
	e := t.inodes[f]
	if e != nil {
		if e.owner != nil {
			return e.owner.id == s.id && !e.owner.recalled
		}
		if h := t.inodes[f].holder(s); h != nil {
			s.grants++
			s.files[f] = s.grants
			h.granted = now
			return h.recall == 0
		}
		if len(e.barriers) > 0 {
			return false
		}
	}
	if t.closedFor(f) || len(t.x.queues[f]) > 0 {
		return false
	}
	if t.held >= 2*t.o.Max || failpoint.RefusedLease.Hit() {
		return false
	}
	if len(s.files)-len(s.queue) >= t.share() {
		t.evict(s)
	}
	if e == nil {
		e = &leasedInode{}
		t.inodes[f] = e
	}
	e.holders = append(e.holders, sharedLease{s: s, granted: now})
	s.grants++
	s.files[f] = s.grants
	t.held++
	return true
}

// share returns how many shared leases one session may have. Half of the table is left to exclusive
// ones.
func (t *Table) share() int { return max(t.o.Max/2/max(len(t.sessions), 1), 1) }

// evict recalls the oldest eighth of a session's shared leases, in one message. The session's cache
// has usually dropped those already.
func (t *Table) evict(s *session) {
	ages := slices.Sorted(maps.Values(s.files))
	newest := ages[min(len(s.queue)+min(len(ages)/8, maxRecalls-1), len(ages)-1)]
	for f, age := range s.files {
		if age <= newest {
			t.recall(f, t.inodes[f].holder(s), nil)
		}
	}
}

// remove ends one shared lease. Unless it was idle, those who queue for the inode learn of its use.
func (t *Table) remove(s *session, f OpenFile, idle bool) {
	for _, next := range t.x.queues[f] {
		next.wanted = next.wanted || !idle && next.session != s.id
	}
	e := t.inodes[f]
	if i := slices.IndexFunc(e.holders, func(h sharedLease) bool { return h.s == s }); i >= 0 {
		e.holders = slices.Delete(e.holders, i, i+1)
	}
	delete(s.files, f)
	t.held--
	t.prune(f)
	t.noHolder(f)
}
