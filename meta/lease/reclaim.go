package lease

import (
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/record"
)

// ReclaimedFile is an inode that a session says it holds exclusively.
type ReclaimedFile struct {
	OpenFile
	Version uint64 // Attr.Version as of its last flush that was answered, or of the Take; 0: it is not flushed yet; or AnyVersion

	// A Flush that concerns it is in progress, of which the session does not know whether it was
	// carried out: then the inode's version and ctime are these, or it is deleted if Next is 0.
	InFlight  bool
	Next      uint64
	NextCtime honeyant.Time
}

// AnyVersion is for a file of which a session knows nothing by its lease, but has bytes that others
// must wait for.
const AnyVersion = ^uint64(0)

// SetInFlight says what the Flush that is in progress leaves of the inode.
func (f *ReclaimedFile) SetInFlight(t *record.Touched) {
	if f.InFlight = true; !t.Deleted {
		f.Next, f.NextCtime = t.Version, t.Ctime
	}
}

// leftBy reports whether an inode is as the session left it: nobody else has changed it. there is
// false if it does not exist.
func (f *ReclaimedFile) leftBy(a *honeyant.Attr, there bool) bool {
	if f.Version == AnyVersion {
		return true
	}
	if !there {
		return f.Version == 0 || f.InFlight && f.Next == 0
	}
	if f.InFlight && f.Next == 0 && a.Nlink == 0 {
		return true // held inodes count as open: what was deleted stays until it is given back, unless the session said it is closed
	}
	return a.Version == f.Version || f.InFlight && a.Version == f.Next && a.Ctime == f.NextCtime
}

// Claim is a part of what a session holds exclusively, as said to the leader of Epoch.
type Claim struct {
	Epoch uint64
	Stamp uint64
	Files []ReclaimedFile
	Last  bool // there is no more
}

// Reclaim takes in what a session says it holds, and tells what of that it does not. attr tells of
// an inode that exists, as of the applied state, which stands still.
func (t *Table) Reclaim(id honeyant.SessionID, c *Claim, attr func(OpenFile) (*honeyant.Attr, bool)) (lost []OpenFile) {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, unheard := t.unheard[id]
	for n := range c.Files {
		f := &c.Files[n]
		e := t.inodes[f.OpenFile]
		if e != nil && e.owner != nil && e.owner.id == id && !t.x.closed[id] && !t.retired[id] {
			e.owner.stamp, e.owner.reclaimed = max(e.owner.stamp, c.Stamp), true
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
			// Nobody was let near it: not in this epoch, and had it been changed in one that the
			// session has missed, it would not be as it was left.
			if e != nil && e.owner != nil {
				t.endExclusive(e.owner, false)
			}
			t.grantExclusive(id, f.OpenFile, c.Stamp)
			t.inodes[f.OpenFile].owner.versionUnknown, t.inodes[f.OpenFile].owner.reclaimed = vague, true
		case there:
			lost = append(lost, f.OpenFile)
		} // else it gets it with the flush that makes it
	}
	if c.Last {
		t.claimed(id)
		t.revived(id)
		t.recallUnclaimed(id)
	}
	return lost
}

// Unclaimed is closed when the session has said what it holds; nil: it has.
func (t *Table) Unclaimed(id honeyant.SessionID) <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, m := range []map[honeyant.SessionID]chan struct{}{t.x.claims, t.x.lapsed} {
		if c := m[id]; c != nil {
			return c
		}
	}
	return nil
}

// claimed notes that a session has said what it holds, and reports whether now all have.
func (t *Table) claimed(id honeyant.SessionID) (all bool) {
	c := t.x.claims[id]
	if c == nil {
		return false
	}
	close(c)
	delete(t.x.claims, id)
	return len(t.x.claims) == 0
}

// recallUnclaimed recalls what is counted as held by a session that has said all it holds, without
// this: the answer that granted it may be lost. A session gives back whatever is recalled, held or
// not.
func (t *Table) recallUnclaimed(id honeyant.SessionID) {
	for _, x := range t.x.sessions[id] {
		if !x.reclaimed {
			t.recallExclusive(x, false)
		}
		x.reclaimed = false
	}
}

// revived notes that a session has said what it holds since its leases have lapsed.
func (t *Table) revived(id honeyant.SessionID) {
	if c := t.x.lapsed[id]; c != nil {
		close(c)
		delete(t.x.lapsed, id)
	}
}

// untouched reports whether an inode that is as its former holder left it is free.
func (t *Table) untouched(id honeyant.SessionID, f OpenFile, e *leasedInode) bool {
	if e != nil && (len(e.barriers) > 0 || slices.ContainsFunc(e.holders, func(h sharedLease) bool { return h.s.id != id || h.recall != 0 })) {
		return false
	}
	return !t.opens.registeredElsewhere(id, f)
}
