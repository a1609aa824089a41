package lease

import (
	"slices"
	"time"

	"github.com/honeyant/honeyant"
)

// The holder of an exclusive lease changes an inode without asking the leader. So an inode has at
// most one such holder, and no other session has a lease on it meanwhile. The table revokes the
// lease only after the holder's term has ended, when the holder has stopped using it.

// exclusives holds a Table's exclusive leases. Unlike shared leases, they outlive their session's
// term. While the session has no term they are suspect, and go to the first session that wants them
// (rule 18). Guarded by the table's lock.
type exclusives struct {
	sessions map[honeyant.SessionID]map[OpenFile]*exclusive
	held     int
	wanted   map[*exclusive]struct{} // recalled, and a call waits for them
	queues   map[OpenFile][]*queuePosition
	blocked  blockedCalls
	// claims has the sessions that have not reclaimed their leases in this epoch yet. Each channel
	// is closed when its session has.
	claims map[honeyant.SessionID]chan struct{}
	// lapsed is the same for sessions whose term ended while they held exclusive leases.
	lapsed    map[honeyant.SessionID]chan struct{}
	closed    map[honeyant.SessionID]bool // sessions that have ended
	graceOver chan struct{}               // closed when the grace is over

	recalled uint64 // recalls made, for status
	revoked  uint64 // leases revoked because they were not returned
}

// exclusive is one exclusive lease.
type exclusive struct {
	id             honeyant.SessionID
	file           OpenFile
	stamp          uint64        // the session's stamp at the grant; an older Return is ignored
	recalled       bool          // the session was asked to return it
	since          time.Time     // when a call began to wait for it; zero: none waits
	via            honeyant.Ino  // the directory through which a waiting call reached it; 0: none
	seq            uint64        // its recall in the session's queue; 0: not queued
	ended          chan struct{} // closed when the lease ends
	versionUnknown bool          // claimed with AnyVersion; a claim with a real version wins
	reclaimed      bool          // listed in a Reclaim whose last part has not arrived yet
}

func newExclusives(old []honeyant.SessionID) exclusives {
	x := exclusives{
		sessions: map[honeyant.SessionID]map[OpenFile]*exclusive{}, wanted: map[*exclusive]struct{}{},
		queues: map[OpenFile][]*queuePosition{}, claims: map[honeyant.SessionID]chan struct{}{}, closed: map[honeyant.SessionID]bool{},
		lapsed:    map[honeyant.SessionID]chan struct{}{},
		graceOver: make(chan struct{}), blocked: blockedCalls{},
	}
	for _, id := range old {
		x.claims[id] = make(chan struct{})
	}
	return x
}

// recallExclusive recalls an exclusive lease, and reports whether it still exists. wanted means
// that a call from outside the holding session waits for it. If the holder's term has ended, the
// lease ends at once, unless the table spares it.
func (t *Table) recallExclusive(x *exclusive, wanted bool) (lasts bool) {
	s := t.sessions[x.id]
	if s != nil && t.lapsed(s) {
		t.drop(s)
		s = nil
	}
	if !t.owns(x) {
		return false
	}
	if s == nil && !(wanted && t.reprieves.spares(x)) {
		t.endExclusive(x, wanted)
		return false
	}
	if wanted && x.since.IsZero() {
		x.since = time.Now()
		t.x.wanted[x] = struct{}{}
		t.wakeExpiry()
	}
	if !x.recalled {
		x.recalled = true
		t.x.recalled++
		if s != nil { // without a term, recallSpared sends it later
			x.seq = s.push(recallItem{file: x.file, exclusive: true})
		}
	}
	return true
}

// owns reports whether the lease still exists.
func (t *Table) owns(x *exclusive) bool {
	e := t.inodes[x.file]
	return e != nil && e.owner == x
}

// grantExclusive gives a session the exclusive lease on an inode. No other session may have a lease
// on it.
func (t *Table) grantExclusive(id honeyant.SessionID, f OpenFile, stamp uint64) {
	e := t.inodes[f]
	if e == nil {
		e = &leasedInode{}
		t.inodes[f] = e
	}
	if e.owner != nil {
		e.owner.stamp = max(e.owner.stamp, stamp)
		e.owner.versionUnknown = false
		return
	}
	x := &exclusive{id: id, file: f, stamp: stamp, ended: make(chan struct{})}
	e.owner = x
	if t.x.sessions[id] == nil {
		t.x.sessions[id] = map[OpenFile]*exclusive{}
	}
	t.x.sessions[id][f] = x
	t.x.held++
	t.held++
	if s := t.sessions[id]; s != nil { // the exclusive lease replaces its shared one
		if h := t.inodes[f].holder(s); h != nil && h.recall == 0 {
			t.remove(s, f, false)
		}
	}
}

// endExclusive ends an exclusive lease. taken means that it was revoked, not returned.
func (t *Table) endExclusive(x *exclusive, taken bool) {
	t.inodes[x.file].owner = nil
	delete(t.x.sessions[x.id], x.file)
	if len(t.x.sessions[x.id]) == 0 {
		delete(t.x.sessions, x.id)
	}
	t.x.held--
	t.held--
	if s := t.sessions[x.id]; s != nil && x.seq != 0 && len(s.queue) > 0 && x.seq >= s.queue[0].seq {
		s.queue[x.seq-s.queue[0].seq].void = true
	}
	if taken {
		t.lapse(x.id, t.terms, []OpenFile{x.file})
		t.x.revoked++
		t.o.Revocations.note(x.id)
		t.logHolder("revoked an exclusive lease that was not returned", x)
	}
	delete(t.x.wanted, x)
	close(x.ended)
	t.prune(x.file)
	t.noHolder(x.file)
}

// mayHold reports whether a session may get exclusive leases now.
func (t *Table) mayHold(id honeyant.SessionID) bool {
	s := t.sessions[id]
	return s != nil && !s.dismissed && !t.retired[id] && !t.x.closed[id] && !t.lapsed(s) && len(s.queue) <= maxRecallQueue
}

// mayTake reports whether a session may get the exclusive lease on an inode now.
func (t *Table) mayTake(call *Call, f OpenFile, dir, child bool) bool {
	id := call.Session
	if t.grace || !t.mayHold(id) {
		return false
	}
	s := t.sessions[id]
	if e := t.inodes[f]; e != nil {
		if e.owner != nil {
			// During its turn the holder of a recalled directory may need more of its entries.
			return e.owner.id == id && (!e.owner.recalled || call.turn.Held) && !child
		}
		for i := range e.holders {
			if e.holders[i].s != s || e.holders[i].recall != 0 {
				return false
			}
		}
		if len(e.barriers) > 0 {
			return false
		}
	}
	if t.held >= t.o.Max || call.turn.Held && !child {
		return false
	}
	switch {
	case child:
		return !t.opens.isOpen(f)
	case !dir && !call.turn.Open:
		return !t.openElsewhere(call, f)
	}
	return true
}

// openElsewhere reports whether other sessions may have a file open, apart from the silent ones
// that the call's request ignores.
func (t *Table) openElsewhere(call *Call, f OpenFile) bool {
	counts := func(id honeyant.SessionID) bool { return !call.turn.Silent || !t.o.Silent(id) }
	return slices.ContainsFunc(t.opens.others(call.Session, f), counts)
}

// View is the table as one call sees it.
type View struct {
	t    *Table
	call *Call
	dir  bool // the requested inode is a directory
	// shared lists the directory's files that could be granted after a recall of shared leases.
	shared []OpenFile
}

// View returns the table as one evaluation of a call sees it.
func (t *Table) View(call *Call) *View { return &View{t: t, call: call} }

// Holds implements meta.LeaseView.
func (v *View) Holds(f OpenFile) bool {
	v.t.mu.Lock()
	defer v.t.mu.Unlock()
	return v.t.x.sessions[v.call.Session][f] != nil
}

// HoldsAny reports whether the session has any exclusive lease.
func (v *View) HoldsAny() bool {
	v.t.mu.Lock()
	defer v.t.mu.Unlock()
	return len(v.t.x.sessions[v.call.Session]) > 0
}

// MayTake implements meta.LeaseView.
func (v *View) MayTake(f OpenFile, dir, child bool) bool {
	if !child {
		v.dir = dir
	}
	v.t.mu.Lock()
	defer v.t.mu.Unlock()
	if v.call.Lease && v.t.mayTake(v.call, f, dir, child) {
		return true
	}
	if v.call.Lease && child && v.t.sharedByOthers(v.call.Session, f) {
		v.shared = append(v.shared, f)
	}
	return false
}

// owned reports whether a session holds the inode exclusively, or may hold it and has not reclaimed
// its leases yet. Opens under an exclusive lease are not registered, so such an inode counts as
// open. An orphan's lease is not recalled: the holder returns it on the last close.
func (t *Table) owned(f OpenFile) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.inodes[f]
	held := e != nil && e.owner != nil
	if held && t.implicit.reaping {
		t.implicit.wanted[f] = struct{}{}
	}
	return held || len(t.x.claims) > 0
}

// Return ends a session's exclusive leases on files, except those granted after stamp.
func (t *Table) Return(id honeyant.SessionID, stamp uint64, files []OpenFile) {
	t.Downgrade(id, stamp, files, nil)
}

// Downgrade is Return, but leaves the session a shared lease on those of the files that keep
// lists. It leaves none if another session queues for one of them: that would cost it a second
// recall. The leases are idle, since nobody has read under them.
func (t *Table) Downgrade(id honeyant.SessionID, stamp uint64, files []OpenFile, keep map[OpenFile]bool) Grant {
	t.mu.Lock()
	defer t.mu.Unlock()
	kept := map[OpenFile]bool{}
	for _, f := range files {
		if x := t.x.sessions[id][f]; x != nil && x.stamp <= stamp {
			t.endExclusive(x, false)
			if keep[f] {
				kept[f] = true
			}
		}
	}
	if len(kept) == 0 || t.pause() != nil || slices.ContainsFunc(files, func(f OpenFile) bool { return len(t.x.queues[f]) > 0 }) {
		return Grant{}
	}
	grant := t.grantAll(id, nil, true)
	for _, f := range files {
		if grant.Term != 0 && !(kept[f] && t.grantOne(t.sessions[id], f, -IdleAfter)) {
			grant.Except = append(grant.Except, f)
		}
	}
	return grant
}

// disown ends those of the session's exclusive leases for which fit returns true.
func (t *Table) disown(id honeyant.SessionID, fit func(*exclusive) bool) {
	for _, x := range t.x.sessions[id] {
		if fit(x) && t.owns(x) {
			t.endExclusive(x, false)
		}
	}
}

// Contended reports whether the call queued for a file that other sessions may have open.
func (v *View) Contended() bool {
	return !v.dir && len(v.t.opens.others(v.call.Session, v.call.turn.File)) > 0
}

// UsedElsewhere is Contended without the silent sessions that the call's request ignores.
func (v *View) UsedElsewhere() bool { return !v.dir && v.t.openElsewhere(v.call, v.call.turn.File) }
