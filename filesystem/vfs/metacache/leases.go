package metacache

import (
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
)

// Shown returns the attributes that programs see, given the committed ones in a. ok is false if
// they may change without an invalidation. held means that the inode is held exclusively. It must
// not block.
type Shown func(a honeyant.Attr, held bool) (_ honeyant.Attr, ok bool)

// leaseView tells front ends what the leases of both kinds guarantee, and for how long.
type leaseView struct {
	mu    *syncx.SpinMutex // the State's lock
	held  *heldInodes
	cache *cache
}

// NameLease returns how long the caller may cache that name refers to ino (or does not exist, if
// ino is 0), unless it is invalidated first. 0 means not at all.
func (lv *leaseView) NameLease(parent honeyant.Ino, name string, ino honeyant.Ino) time.Duration {
	return lv.leased(func() bool { return lv.leasedName(parent, name, ino) })
}

// AttrLease returns an inode's attributes, and how long the caller may cache them unless they are
// invalidated first. 0 means not at all.
func (lv *leaseView) AttrLease(ino honeyant.Ino, shown Shown) (a honeyant.Attr, left time.Duration) {
	left = lv.leased(func() (ok bool) {
		a, ok = lv.leasedAttr(ino, shown)
		return ok
	})
	return a, left
}

// EntryLease is AttrLease, but also requires that name refers to the inode for that long.
func (lv *leaseView) EntryLease(parent honeyant.Ino, name string, ino honeyant.Ino, shown Shown) (a honeyant.Attr, left time.Duration) {
	left = lv.leased(func() (ok bool) {
		a, ok = lv.leasedAttr(ino, shown)
		return ok && lv.leasedName(parent, name, ino) && lv.cache.inodes[ino].leaveSample()
	})
	return a, left
}

// InodeLease returns how long no other machine can change an inode, or a directory's entries,
// without an invalidation. 0 means that there is no such guarantee.
func (lv *leaseView) InodeLease(ino honeyant.Ino) time.Duration {
	return lv.leased(func() bool {
		if _, held := lv.held.attr(ino); held {
			return true
		}
		k := lv.cache.usable(ino)
		return k != nil && k.known
	})
}

// leased returns the remaining time of the leases if known returns true, and otherwise 0. It calls
// known with the lock held.
func (lv *leaseView) leased(known func() bool) time.Duration {
	lv.mu.Lock()
	defer lv.mu.Unlock()
	s := lv.cache.owner
	if s == nil || s.Over() {
		return 0
	}
	era, left := s.Leases.LeaseLeft()
	if lv.cache.era != era || !known() { // left belongs to another era, or nothing is cached
		return 0
	}
	return left
}

// leasedName reports whether a lease guarantees that name refers to ino. mu is held.
func (lv *leaseView) leasedName(parent honeyant.Ino, name string, ino honeyant.Ino) bool {
	// The kernel would keep a put's name through its rename, and show the file too early.
	if name == "." || name == ".." || IsPut(name) {
		return false
	}
	if child, held := lv.held.child(parent, name); held {
		return child == ino
	}
	dir := lv.cache.usable(parent)
	if dir == nil {
		return false
	}
	e, ok := dir.entries[name]
	return e.ino == ino && (ok || dir.complete)
}

// leasedAttr returns an inode's attributes. ok is false if no lease guarantees them. mu is held.
func (lv *leaseView) leasedAttr(ino honeyant.Ino, shown Shown) (a honeyant.Attr, ok bool) {
	a, held := lv.held.attr(ino)
	if !held {
		k := lv.cache.usable(ino)
		if k == nil || !k.known {
			return a, false
		}
		a = k.attr
	}
	return shown(a, held)
}

// SharedAt reports whether a shared lease guarantees that an inode has the given Version.
func (lv *leaseView) SharedAt(ino honeyant.Ino, version uint64) bool {
	lv.mu.Lock()
	defer lv.mu.Unlock()
	s := lv.cache.owner
	if s == nil || s.Over() || !lv.cache.inForce(s) {
		return false
	}
	k := lv.cache.usable(ino)
	return k != nil && k.known && k.attr.Version == version
}

// File returns what is needed to open a file under a lease: its attributes, and its extents if they
// are cached. ok is false if there is no lease, or the open must go to the leader.
func (lv *leaseView) File(s *session.Session, ino honeyant.Ino) (r *meta.ExtentsReply, ok bool) {
	lv.mu.Lock()
	defer lv.mu.Unlock()
	if a, held := lv.held.openable(ino); held {
		return &meta.ExtentsReply{Attr: a}, true
	}
	if !lv.cache.inForce(s) {
		return nil, false
	}
	return lv.cache.file(ino)
}
