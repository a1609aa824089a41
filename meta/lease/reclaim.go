package lease

import (
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/record"
)

// Leases live only in the leader's memory, but a session may have unsent changes under its
// exclusive ones. So after a change of leader, or a silence, it claims them again. A lease that the
// table does not know is granted only if the inode is as the session left it. The session is told
// which ones are lost.

// ReclaimedFile is an inode on which a session claims the exclusive lease.
type ReclaimedFile struct {
	OpenFile
	// Version is Attr.Version after the last acknowledged flush, or else from the Take. It is 0 for
	// a new inode that is not flushed yet, and may be AnyVersion.
	Version uint64

	// InFlight is set if a Flush with an unknown outcome changes the inode. If that Flush ran, the
	// inode has version Next and ctime NextCtime, or is deleted if Next is 0.
	InFlight  bool
	Next      uint64
	NextCtime honeyant.Time
}

// AnyVersion claims a file whose version the session does not know, but for which it has unstored
// data that other sessions must wait for.
const AnyVersion = ^uint64(0)

// SetInFlight records the state in which the Flush in flight leaves the inode.
func (f *ReclaimedFile) SetInFlight(t *record.Touched) {
	f.InFlight = true
	if !t.Deleted {
		f.Next = t.Version
		f.NextCtime = t.Ctime
	}
}

// leftBy reports whether an inode is as the session left it, so nobody else has changed it. there
// is false if the inode does not exist.
func (f *ReclaimedFile) leftBy(a *honeyant.Attr, there bool) bool {
	if f.Version == AnyVersion {
		return true
	}
	if !there {
		return f.Version == 0 || f.InFlight && f.Next == 0
	}
	if f.InFlight && f.Next == 0 && a.Nlink == 0 {
		// A held inode counts as open. So unless the journal record was marked Closed, the deleted
		// inode stays as an orphan until its lease is returned.
		return true
	}
	return a.Version == f.Version || f.InFlight && a.Version == f.Next && a.Ctime == f.NextCtime
}

// Claim is one part of a session's list of exclusive leases, sent to the leader of Epoch.
type Claim struct {
	Epoch uint64
	Stamp uint64
	Files []ReclaimedFile
	Last  bool // this is the last part
}

// Reclaim grants the leases in a session's claim where it can, and returns those that are lost.
// attr looks an inode up in the applied state, which must not change meanwhile.
func (t *Table) Reclaim(id honeyant.SessionID, c *Claim, attr func(OpenFile) (*honeyant.Attr, bool)) (lost []OpenFile) {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, unheard := t.unheard[id]
	for n := range c.Files {
		f := &c.Files[n]
		e := t.inodes[f.OpenFile]
		if e != nil && e.owner != nil && e.owner.id == id && !t.x.closed[id] && !t.retired[id] {
			e.owner.stamp = max(e.owner.stamp, c.Stamp)
			e.owner.reclaimed = true
			continue
		}
		vague := f.Version == AnyVersion
		taken := e != nil && e.owner != nil && (vague || !e.owner.versionUnknown)
		a, there := attr(f.OpenFile)
		switch {
		case t.x.closed[id] || t.retired[id] || taken || !f.leftBy(a, there):
			lost = append(lost, f.OpenFile)
		case !there && f.Version != 0: // its own flush has deleted it
		case t.grace && unheard, there && t.untouched(id, f.OpenFile, e):
			// No other session has had access to it in this epoch. And a change in an epoch that
			// the session missed would have failed leftBy.
			if e != nil && e.owner != nil {
				t.endExclusive(e.owner, false)
			}
			t.grantExclusive(id, f.OpenFile, c.Stamp)
			t.inodes[f.OpenFile].owner.versionUnknown = vague
			t.inodes[f.OpenFile].owner.reclaimed = true
		case there:
			lost = append(lost, f.OpenFile)
		} // otherwise the flush that creates it grants the lease
	}
	if len(lost) > 0 { // the session may miss this reply, and claim them again
		t.o.Revocations.note(id)
	}
	if c.Last {
		t.claimed(id)
		t.revived(id)
		t.recallUnclaimed(id)
	}
	return lost
}

// Unclaimed returns a channel that is closed when the session has reclaimed its leases and may use
// them, or nil if that is so already.
func (t *Table) Unclaimed(id honeyant.SessionID) <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.grace && t.o.Revocations.bars(id) {
		return t.x.graceOver
	}
	for _, m := range []map[honeyant.SessionID]chan struct{}{t.x.claims, t.x.lapsed} {
		if c := m[id]; c != nil {
			return c
		}
	}
	return nil
}

// claimed records that a session has reclaimed its leases in this epoch. It returns true if that
// session was the last one missing.
func (t *Table) claimed(id honeyant.SessionID) (all bool) {
	c := t.x.claims[id]
	if c == nil {
		return false
	}
	close(c)
	delete(t.x.claims, id)
	return len(t.x.claims) == 0
}

// recallUnclaimed recalls the session's exclusive leases that were missing from its complete claim.
// The reply that granted them may have been lost. A session returns every recalled lease, even one
// that it does not know.
func (t *Table) recallUnclaimed(id honeyant.SessionID) {
	for _, x := range t.x.sessions[id] {
		if !x.reclaimed {
			t.recallExclusive(x, false)
		}
		x.reclaimed = false
	}
}

// revived records that a session whose term had lapsed has reclaimed its leases.
func (t *Table) revived(id honeyant.SessionID) {
	if c := t.x.lapsed[id]; c != nil {
		close(c)
		delete(t.x.lapsed, id)
	}
}

// untouched reports whether an inode is free for id to reclaim: it has no incomplete change, and no
// other session leases it or has it open.
func (t *Table) untouched(id honeyant.SessionID, f OpenFile, e *leasedInode) bool {
	if e != nil && (len(e.barriers) > 0 || slices.ContainsFunc(e.holders, func(h sharedLease) bool { return h.s.id != id || h.recall != 0 })) {
		return false
	}
	return !t.opens.registeredElsewhere(id, f)
}
