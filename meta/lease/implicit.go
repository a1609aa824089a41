package lease

import (
	"maps"
	"slices"

	"github.com/honeyant/honeyant"
)

// implicitOpens keeps leased inodes from being deleted (rule 22). A session with a lease may open
// the inode without telling the leader. It reports the open before it acknowledges a recall, or
// when it returns after its leases expired (Reassert). So every deletion first calls IsOpen.
type implicitOpens struct {
	reaping bool                  // a Reap is being evaluated
	asker   honeyant.SessionID    // the session whose change is being evaluated
	cover   []OpenFile            // asker has no unreported opens of these
	closed  []OpenFile            // the change may delete these; no new leases until EndChange
	kept    []OpenFile            // leases keep these alive; added to wanted by Accepted
	wanted  map[OpenFile]struct{} // to delete when their last lease ends; no new leases
}

// BeginChange starts the evaluation of a change. Until EndChange, no lease is granted on an inode
// that IsOpen has reported as closed.
func (t *Table) BeginChange(call *Call) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.implicit.asker = call.Session
	t.implicit.cover = call.Cover
	t.implicit.reaping = call.Kind == Reap
}

// Accepted notes that the change will be proposed.
func (t *Table) Accepted() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, f := range t.implicit.kept {
		t.implicit.wanted[f] = struct{}{}
	}
}

// EndChange ends the evaluation that BeginChange started.
func (t *Table) EndChange() {
	t.mu.Lock()
	defer t.mu.Unlock()
	u := &t.implicit
	u.asker = 0
	u.cover = nil
	u.reaping = false
	u.closed = nil
	u.kept = nil
}

// mayBeOpen reports whether a session has a shared lease on an inode, ignoring the caller's if the
// inode is in its Cover. If there is none, no lease is granted until EndChange. During a Reap it
// recalls the leases, because nothing else would end those on an orphan. Only the evaluation
// goroutine calls it.
func (t *Table) mayBeOpen(f OpenFile) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	u, open := &t.implicit, false
	if e := t.inodes[f]; e != nil {
		for i := range e.holders {
			h := &e.holders[i]
			if h.s.id == u.asker && slices.Contains(u.cover, f) {
				continue
			}
			open = true
			if u.reaping {
				t.recall(f, h, nil)
			}
		}
	}
	switch {
	case !open:
		delete(u.wanted, f)
		u.closed = append(u.closed, f)
	case u.reaping:
		u.wanted[f] = struct{}{}
	default:
		u.kept = append(u.kept, f)
	}
	return open
}

// closedFor reports whether new leases on an inode are blocked for its deletion. t.mu is held.
func (t *Table) closedFor(f OpenFile) bool {
	_, wanted := t.implicit.wanted[f]
	return wanted || slices.Contains(t.implicit.closed, f)
}

// noHolder is called after a lease of either kind has ended. It wakes the reaper if a deletion
// waited for that lease. t.mu is held.
func (t *Table) noHolder(f OpenFile) {
	if _, ok := t.implicit.wanted[f]; !ok {
		return
	}
	if e := t.inodes[f]; e == nil || len(e.holders) == 0 && e.owner == nil {
		t.o.Reap()
	}
}

// keepOpens counts the leased inodes of a session whose term has ended as possibly open. t.mu is
// held.
func (t *Table) keepOpens(s *session) {
	if len(s.files) == 0 {
		return
	}
	t.lapse(s.id, s.term, slices.Collect(maps.Keys(s.files)))
}

// lapse counts files as possibly open in a session whose leases on them expired or were revoked.
// term is the newest term that those leases may belong to.
func (t *Table) lapse(id honeyant.SessionID, term uint64, files []OpenFile) {
	t.opens.lapse(id, term, files)
	if t.o.Ended(id) {
		t.opens.Forget(id)
	}
}

// lapsedOpens holds the files that silent sessions may have open, until each session reports its
// open files again. Guarded by Opens.mu.
type lapsedOpens map[honeyant.SessionID]*lapsedSession

type lapsedSession struct {
	term  uint64 // the newest term that lapsed
	files map[OpenFile]struct{}
}

func (l lapsedOpens) has(f OpenFile) bool { return l.elsewhere(0, f) }

// elsewhere reports whether a session other than id may have f open.
func (l lapsedOpens) elsewhere(id honeyant.SessionID, f OpenFile) bool {
	for of, s := range l {
		if _, ok := s.files[f]; ok && of != id {
			return true
		}
	}
	return false
}

// lapse records that a session may have opened files under the leases of a term that has ended.
func (t *Opens) lapse(id honeyant.SessionID, term uint64, files []OpenFile) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.lapsed[id]
	if s == nil {
		s = &lapsedSession{files: make(map[OpenFile]struct{}, len(files))}
		t.lapsed[id] = s
	}
	s.term = max(s.term, term)
	for _, f := range files {
		s.files[f] = struct{}{}
	}
}

// Revived records that a session has reported all its open files in the given term. That supersedes
// the lapsed opens of earlier terms. It reports whether there were any.
func (t *Opens) Revived(id honeyant.SessionID, term uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.lapsed[id]
	if s == nil || s.term >= term {
		return false
	}
	delete(t.lapsed, id)
	return true
}

// IsOpen reports whether any session may have an inode open. Only the evaluation goroutine calls
// it. A session registers its opens before it gives up a lease, so registrations must be checked
// last. They are also checked first, to avoid recalling a file that cannot be deleted anyway.
func (t *Table) IsOpen(f OpenFile) bool {
	return t.opens.isOpen(f) || t.owned(f) || t.mayBeOpen(f) || t.opens.isOpen(f)
}

// MayHaveOpen reports whether the session, whose term has ended, may have an inode open.
func (v *View) MayHaveOpen(f OpenFile) bool {
	return slices.Contains(v.t.opens.others(0, f), v.call.Session) || v.Holds(f)
}

// Used lists the inodes that the session has registered as open, or may have open under a lease.
func (v *View) Used() []OpenFile {
	t, id := v.t, v.call.Session
	t.mu.Lock()
	defer t.mu.Unlock()
	files := slices.Collect(maps.Keys(t.x.sessions[id]))
	if s := t.sessions[id]; s != nil {
		files = slices.AppendSeq(files, maps.Keys(s.files))
	}
	t.opens.mu.Lock()
	defer t.opens.mu.Unlock()
	if l := t.opens.lapsed[id]; l != nil {
		files = slices.AppendSeq(files, maps.Keys(l.files))
	}
	return slices.AppendSeq(files, maps.Keys(t.opens.of[id]))
}
