package localstate

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/volume/session"
)

// leasesValid reports whether s is the owner and its exclusive leases may be used. st.mu is held.
func (st *State) leasesValid(s *session.Session) bool {
	if st.owner != s || !s.Exclusive || s.Over() {
		return false
	}
	_, ok := s.Leases.ExclusiveEra()
	return ok
}

// Holds reports whether an inode is held exclusively.
func (st *State) Holds(ino honeyant.Ino) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.owner != nil && st.shadow.Holds(ino) && st.leasesValid(st.owner)
}

// Private reports whether a file is held and nobody else has it open, so that close, unlock and
// append need not commit.
func (st *State) Private(ino honeyant.Ino) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.owner != nil && st.shadow.Holds(ino) && !st.shadow.Shared(ino) && st.leasesValid(st.owner)
}

// PrivateAttr is Private with the file's attributes.
func (st *State) PrivateAttr(ino honeyant.Ino) (honeyant.Attr, bool) {
	st.mu.Lock()
	defer st.mu.Unlock()
	a, held := st.attr(ino)
	return a, held && !st.shadow.Shared(ino)
}

// FlushShared is Flush if the journal has changes of a file that others may have open.
func (st *State) FlushShared(ctx context.Context, ino honeyant.Ino) error {
	st.mu.Lock()
	needed := st.shadow.Shared(ino) && st.journal.pending[ino] > 0
	st.mu.Unlock()
	if !needed {
		return nil
	}
	return st.Flush(ctx)
}

// HoldsAt reports whether an inode is held exclusively, and is still what it was at a Version.
func (st *State) HoldsAt(ino honeyant.Ino, version uint64) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.owner != nil && st.shadow.Holds(ino) && st.shadow.Version(ino) == version && st.leasesValid(st.owner)
}

// TakesCommits reports whether the journal takes commits of an inode: it is held, if only until its
// bytes are committed.
func (st *State) TakesCommits(ino honeyant.Ino) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.owner != nil && st.shadow.Has(ino) && st.leasesValid(st.owner)
}

// attr returns the attributes of an inode that is held exclusively and not about to be given back.
// mu is held.
func (st *State) attr(ino honeyant.Ino) (honeyant.Attr, bool) {
	if st.owner == nil || !st.leasesValid(st.owner) {
		return honeyant.Attr{}, false
	}
	return st.shadow.Attr(ino)
}

// has reports whether the journal, and not the memory of shared leases, answers for an inode: it is
// held, or was deleted here, which the leader may not know yet. mu is held.
func (st *State) has(ino honeyant.Ino) bool {
	_, based := st.base[ino]
	return based || st.shadow.Has(ino) || st.journal.pending[ino] > 0
}

// Keeps reports whether an inode is held, or was deleted here, which the leader may not know yet.
func (st *State) Keeps(ino honeyant.Ino) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.has(ino)
}

// deleted reports whether an inode was deleted here, which the leader may not know yet. mu is held.
func (st *State) deleted(ino honeyant.Ino) bool {
	_, based := st.base[ino]
	return (based || st.journal.pending[ino] > 0) && !st.shadow.Has(ino)
}

// isUnreturned reports whether the leader may still count on a lease that is not used here any
// more. mu is held.
func (st *State) isUnreturned(ino honeyant.Ino) bool {
	return st.unreturned[ino] > 0
}

// clearUnreturned is called when the leader has the leases back, or the session is over. mu is
// held.
func (st *State) clearUnreturned(inos []honeyant.Ino) {
	for _, ino := range inos {
		if st.unreturned[ino]--; st.unreturned[ino] <= 0 {
			delete(st.unreturned, ino)
		}
	}
}

// drop drops inodes of which nothing is pending; false if something is. mu is held.
func (st *State) drop(s *session.Session, inos []honeyant.Ino) bool {
	if st.owner != s {
		return true
	}
	for _, ino := range inos {
		if st.journal.pending[ino] > 0 {
			return false
		}
	}
	for _, ino := range inos {
		st.shadow.Drop(ino)
		delete(st.base, ino)
	}
	return true
}

// MadeHere reports whether an inode was made by the journal of this session.
func (st *State) MadeHere(ino honeyant.Ino) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	for _, r := range st.inodes.ranges {
		if ino >= r.from && ino < r.to {
			return true
		}
	}
	return false
}

// openable returns the attributes of an inode that is held; ok false: it has to be opened at the
// leader. So has one without a name, which may be deleted there as one that nobody has open
// (allClosed). mu is held.
func (st *State) openable(ino honeyant.Ino) (a honeyant.Attr, ok bool) {
	a, ok = st.attr(ino)
	return a, ok && a.Nlink > 0
}

// Closed is called when nobody here has the inode open any more: one without a name is given back
// then.
func (st *State) Closed(ino honeyant.Ino) {
	st.mu.Lock()
	a, ok := st.shadow.Attr(ino)
	s := st.owner
	st.mu.Unlock()
	if ok && a.Nlink == 0 && s != nil {
		st.startReturn(s, []meta.OpenFile{{Volume: st.o.Volume, Ino: ino}})
	}
}

// PolicyAt returns the directory whose policy holds for an inode that is held, 0 for the default of
// the volume.
func (st *State) PolicyAt(ino honeyant.Ino) (honeyant.Ino, bool) {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.shadow.PolicyAt(ino)
}

// child returns what a name in a directory that is held stands for, 0 for nothing; ok false if the
// directory is not held, or not known so far. mu is held.
func (st *State) child(dir honeyant.Ino, name string) (ino honeyant.Ino, ok bool) {
	if st.owner == nil || !st.shadow.Holds(dir) || !st.shadow.Knows(dir, name) || !st.leasesValid(st.owner) {
		return 0, false
	}
	ino, _, _ = st.shadow.Child(dir, name)
	return ino, true
}

// Renamed returns the file that a rename moves, 0 if it is not known here. exposed: others may see
// it under its new name, it takes the place of something, or it enters another quota.
func (st *State) Renamed(op *meta.Rename) (source honeyant.Ino, exposed bool) {
	st.mu.Lock()
	defer st.mu.Unlock()
	source, _, _ = st.shadow.Child(op.OldParent, op.OldName)
	_, _, taken := st.shadow.Child(op.NewParent, op.NewName)
	inside := st.shadow.Holds(op.OldParent) && st.shadow.Holds(op.NewParent) && st.shadow.Knows(op.NewParent, op.NewName)
	from, _ := st.shadow.Attr(op.OldParent)
	to, _ := st.shadow.Attr(op.NewParent)
	return source, st.shadow.Len() > 0 && (taken || !inside || from.Quota != to.Quota)
}

// ForgetExtents is for chunks of a held file that are gone: reclaim has moved its bytes, or heal
// the replicas, which changes no file and recalls no lease. From now on the leader is asked where
// they are.
func (st *State) ForgetExtents(ctx context.Context, ino honeyant.Ino) {
	for {
		st.mu.Lock()
		held, pending := st.shadow.Has(ino), st.journal.pending[ino] > 0
		if held && !pending {
			st.shadow.DropExtents(ino)
		}
		st.mu.Unlock()
		if !pending || !held || st.Flush(ctx) != nil {
			return
		}
	}
}
