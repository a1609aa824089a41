package metacache

import (
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
	keys "github.com/honeyant/honeyant/meta/record"
)

// For a held inode, this volume may have newer state than the leader. So the shadow answers for it,
// not the cache. Its state is not dropped while the journal has changes of it, unless the inode is
// deleted or the session's leases are gone. A read that goes to the leader first flushes the
// changes that it could see.

// heldInodes is the state under exclusive leases: which inodes are held, their records, and which
// leases are on their way in or out. It sends no request.
type heldInodes struct {
	volume  honeyant.VolumeID
	files   Files
	credit  meta.Spender
	journal *journal

	mu     *syncx.SpinMutex        // the State's lock; guards what follows
	owner  *session.Session        // of the exclusive leases; nil if there are none
	shadow *meta.Shadow            // the records held under them
	inodes reservedInodes          // numbers for locally created inodes
	base   map[honeyant.Ino]uint64 // Version at the leader of held and locally deleted inodes

	taking    map[honeyant.Ino]chan struct{} // lease requests in flight; closed when they end
	recalled  map[honeyant.Ino]time.Time     // leases that others wait for, and since when
	read      map[honeyant.Ino]bool          // those of recalled that others only read
	returning map[honeyant.Ino]int           // leases being returned, which must not be taken meanwhile
	// unreturned are the leases that this volume has stopped using but the leader may still list. A
	// reply that the leader marks as covered by one loses that cover when it is returned.
	unreturned map[honeyant.Ino]int
	opening    map[honeyant.Ino]bool // see Opening

	// unleased are the inodes whose leases may be lost. Their records are flushed with premises.
	unleased map[honeyant.Ino]bool
	diverged map[honeyant.Ino]bool // unleased inodes with a conflict; they take no more commits
}

func newHoldings(o *Options, j *journal) *heldInodes {
	h := &heldInodes{volume: o.Volume, files: o.Files, credit: o.Credit, journal: j, mu: j.mu, taking: map[honeyant.Ino]chan struct{}{}, opening: map[honeyant.Ino]bool{}}
	h.clear()
	return h
}

// clear discards the held state. mu is held.
func (h *heldInodes) clear() {
	h.shadow = meta.NewShadow(h.volume, h.files.IsOpen, h.inodes.take)
	h.shadow.Credit = h.credit
	h.unleased = map[honeyant.Ino]bool{}
	h.diverged = map[honeyant.Ino]bool{}
	h.returning = map[honeyant.Ino]int{}
	h.unreturned = map[honeyant.Ino]int{}
	h.base = map[honeyant.Ino]uint64{}
	h.recalled = map[honeyant.Ino]time.Time{}
	h.read = map[honeyant.Ino]bool{}
}

// leasesValid reports whether s is the owner and its exclusive leases may be used. mu is held.
func (h *heldInodes) leasesValid(s *session.Session) bool {
	if h.owner != s || !s.Exclusive || s.Over() || h.journal.carrying() {
		return false
	}
	_, ok := s.Leases.ExclusiveEra()
	return ok
}

// Holds reports whether an inode is held exclusively.
func (h *heldInodes) Holds(ino honeyant.Ino) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.owner != nil && h.shadow.Holds(ino) && h.leasesValid(h.owner)
}

// Private reports whether a file is held and nobody else uses it, so that close, unlock and append
// need not commit. Silent machines may still have it open.
func (h *heldInodes) Private(ino honeyant.Ino) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.owner != nil && h.shadow.Holds(ino) && !h.shadow.UsedElsewhere(ino) && h.leasesValid(h.owner)
}

// OpenElsewhere reports whether other machines, also silent ones, may have a held file open.
func (h *heldInodes) OpenElsewhere(ino honeyant.Ino) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.shadow.Shared(ino)
}

// Settled reports whether a file is Private under session s, and the leader has all its records.
func (h *heldInodes) Settled(s *session.Session, ino honeyant.Ino) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.shadow.Holds(ino) && !h.shadow.UsedElsewhere(ino) && h.leasesValid(s) && h.journal.pending[ino] == 0
}

// PrivateAttr is Private, but also returns the file's attributes.
func (h *heldInodes) PrivateAttr(ino honeyant.Ino) (honeyant.Attr, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	a, held := h.attr(ino)
	return a, held && !h.shadow.UsedElsewhere(ino)
}

// Need is what a caller of FlushFor waits for.
type Need uint8

const (
	SharedFile     Need = iota // the leader has a file's changes, if other machines use it
	DurableNames               // the leader or a sync log has all changes but commits of data
	DurableChanges             // the leader or a sync log has all changes
)

// FlushFor calls Flush unless the need is met. Only SharedFile uses ino.
func (h *heldInodes) FlushFor(ctx context.Context, need Need, ino honeyant.Ino) error {
	h.mu.Lock()
	j := h.journal
	met := need == SharedFile && (j.pending[ino] == 0 || !h.shadow.UsedElsewhere(ino)) ||
		need == DurableNames && j.named <= max(j.done, j.logged) ||
		need == DurableChanges && j.made == j.logged
	h.mu.Unlock()
	if met {
		return nil
	}
	return j.Flush(ctx)
}

// HoldsAt reports whether an inode is held exclusively and has the given Version.
func (h *heldInodes) HoldsAt(ino honeyant.Ino, version uint64) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.owner != nil && h.shadow.Holds(ino) && h.shadow.Version(ino) == version && h.leasesValid(h.owner)
}

// TakesCommits reports whether the journal accepts commits for an inode. Unlike Holds, it is still
// true while the lease is being returned.
func (h *heldInodes) TakesCommits(ino honeyant.Ino) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.owner != nil && h.shadow.Has(ino) && h.leasesValid(h.owner)
}

// attr returns the attributes of an inode that is held exclusively and is not being returned. mu is
// held.
func (h *heldInodes) attr(ino honeyant.Ino) (honeyant.Attr, bool) {
	if h.owner == nil || !h.leasesValid(h.owner) {
		return honeyant.Attr{}, false
	}
	return h.shadow.Attr(ino)
}

// has reports whether the journal, rather than the cache, answers for an inode. It does if the
// inode is held, or was deleted locally and the leader may not know that yet. mu is held.
func (h *heldInodes) has(ino honeyant.Ino) bool {
	_, based := h.base[ino]
	return based || h.shadow.Has(ino) || h.journal.pending[ino] > 0
}

// Keeps reports whether an inode is held, or was deleted locally and the leader may not know that
// yet.
func (h *heldInodes) Keeps(ino honeyant.Ino) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.has(ino)
}

// deleted reports whether an inode was deleted locally and the leader may not know that yet. mu is
// held.
func (h *heldInodes) deleted(ino honeyant.Ino) bool {
	_, based := h.base[ino]
	return (based || h.journal.pending[ino] > 0) && !h.shadow.Has(ino)
}

// isUnreturned reports whether the leader may still list a lease that this volume has stopped
// using. mu is held.
func (h *heldInodes) isUnreturned(ino honeyant.Ino) bool {
	return h.unreturned[ino] > 0
}

// clearUnreturned is called when the leader has the leases back, or the session is over. mu is
// held.
func (h *heldInodes) clearUnreturned(inos []honeyant.Ino) {
	for _, ino := range inos {
		h.unreturned[ino]--
		if h.unreturned[ino] <= 0 {
			delete(h.unreturned, ino)
		}
	}
}

// drop removes inodes from the held state. If any has pending records, it removes none and returns
// false. mu is held.
func (h *heldInodes) drop(s *session.Session, inos []honeyant.Ino) bool {
	if h.owner != s {
		return true
	}
	for _, ino := range inos {
		if h.journal.pending[ino] > 0 {
			return false
		}
	}
	for _, ino := range inos {
		h.shadow.Drop(ino)
		delete(h.base, ino)
		delete(h.unleased, ino)
		delete(h.diverged, ino)
	}
	return true
}

// MadeHere reports whether this session's journal created an inode.
func (h *heldInodes) MadeHere(ino honeyant.Ino) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.ContainsFunc(h.inodes.ranges, func(r inodeRange) bool { return ino >= r.from && ino < r.to })
}

// openable returns the attributes of a held inode. ok is false if the inode must be opened at the
// leader. That includes an unlinked inode, which the leader may delete because its record says that
// nobody has it open (allClosed). mu is held.
func (h *heldInodes) openable(ino honeyant.Ino) (a honeyant.Attr, ok bool) {
	a, ok = h.attr(ino)
	return a, ok && a.Nlink > 0
}

// PolicyAt returns the directory whose policy applies to a held inode, or 0 for the volume's
// default.
func (h *heldInodes) PolicyAt(ino honeyant.Ino) (honeyant.Ino, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.shadow.PolicyAt(ino)
}

// child returns the inode of a name in a held directory, or 0 if the name does not exist. ok is
// false if the directory is not held, or that part of it has not been fetched. mu is held.
func (h *heldInodes) child(dir honeyant.Ino, name string) (ino honeyant.Ino, ok bool) {
	if h.owner == nil || !h.shadow.Holds(dir) || !h.shadow.Knows(dir, name) || !h.leasesValid(h.owner) {
		return 0, false
	}
	ino, _, _ = h.shadow.Child(dir, name)
	return ino, true
}

// Renamed returns the file that a rename moves, or 0 if it is not known locally. exposed is true if
// other machines may see the file under its new name, if it replaces an entry, or if it enters
// another quota.
func (h *heldInodes) Renamed(op *meta.Rename) (source honeyant.Ino, exposed bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	source, _, _ = h.shadow.Child(op.OldParent, op.OldName)
	_, _, taken := h.shadow.Child(op.NewParent, op.NewName)
	inside := h.shadow.Holds(op.OldParent) && h.shadow.Holds(op.NewParent) && h.shadow.Knows(op.NewParent, op.NewName)
	from, _ := h.shadow.Attr(op.OldParent)
	to, _ := h.shadow.Attr(op.NewParent)
	return source, h.shadow.Len() > 0 && (taken || !inside || from.Quota != to.Quota)
}

// ForgetExtents drops the extents of a held file, so that they are fetched from the leader. Call it
// when their chunks are gone. Repacking and healing move data without changing the file, so they
// recall no lease.
func (h *heldInodes) ForgetExtents(ctx context.Context, ino honeyant.Ino) {
	for {
		h.mu.Lock()
		held := h.shadow.Has(ino)
		pending := h.journal.pending[ino] > 0
		if held && !pending {
			h.shadow.DropExtents(ino)
		}
		h.mu.Unlock()
		if !pending || !held || h.journal.Flush(ctx) != nil {
			return
		}
	}
}

// clearReturning removes the returning mark from inodes. mu is held.
func (h *heldInodes) clearReturning(inos []honeyant.Ino) {
	for _, ino := range inos {
		h.returning[ino]--
		if h.returning[ino] <= 0 {
			delete(h.returning, ino)
		}
	}
	h.journal.notify()
}

// allClosed reports whether the inodes that lost their last name are neither open here nor shared
// with other machines. mu is held.
func (h *heldInodes) allClosed(touched []keys.Touched) bool {
	for _, t := range touched {
		if !t.Changed {
			continue
		}
		if (t.Version == 0 || h.shadow.Unlinked(t.Ino)) && (h.isOpen(t.Ino) || h.shadow.Shared(t.Ino)) {
			return false
		}
	}
	return true
}

// dropUnlinked drops a file that the leader will delete with its last name. The shadow keeps an
// orphan if it lacks the extents, and would accept changes that the leader refuses. mu is held.
func (h *heldInodes) dropUnlinked(touched []keys.Touched) {
	for _, t := range touched {
		// An inode with marks becomes an orphan at the leader too.
		if i, ok := h.shadow.Inode(h.volume, t.Ino); ok && t.Deleted && i.Marks == 0 {
			h.shadow.Drop(t.Ino)
		}
	}
}

// deletedInode returns an inode that op names and that was deleted locally, or 0. Its lease must
// not be requested: the leader may not know the inode yet, or would lease an inode that the next
// flush deletes. mu is held.
func (h *heldInodes) deletedInode(op meta.Op) honeyant.Ino {
	for _, n := range namedBy(op) {
		if h.journal.pending[n.ino] > 0 && !h.shadow.Has(n.ino) {
			return n.ino
		}
	}
	return 0
}

// inodesNamedBy lists the inodes that an operation names, and those that its names are known to
// refer to.
func (h *heldInodes) inodesNamedBy(op meta.Op) (inos []honeyant.Ino) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, n := range namedBy(op) {
		inos = append(inos, n.ino)
		if n.name == "" {
			continue
		}
		if child, _, ok := h.shadow.Child(n.ino, n.name); ok {
			inos = append(inos, child)
		}
	}
	return inos
}

// overlay replaces attributes in the leader's reply with newer ones of held inodes. behind is true
// if the reply is out of date for an inode whose lease is being returned.
func (h *heldInodes) overlay(r meta.Reply) (behind bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	put := func(a *honeyant.Attr) {
		if h.shadow.Version(a.Ino) <= a.Version {
			return
		}
		if own, ok := h.shadow.Attr(a.Ino); ok {
			*a = own
		} else {
			behind = true
		}
	}
	switch r := r.(type) {
	case *meta.EntryReply:
		put(&r.Attr)
	case *meta.AttrReply:
		put(&r.Attr)
	case *meta.ReadDirReply:
		for i := range r.Entries {
			if r.Plus {
				put(&r.Entries[i].Attr)
			}
		}
	}
	return behind
}

// prepareRead flushes the journal if it has changes that the leader needs to answer op.
func (h *heldInodes) prepareRead(ctx context.Context, op meta.Op) error {
	inos := h.inodesNamedBy(op)
	h.mu.Lock()
	behind := h.journal.carrying()
	for _, ino := range inos {
		behind = behind || h.journal.pending[ino] > 0
	}
	h.mu.Unlock()
	if !behind {
		return nil
	}
	return h.journal.Flush(ctx)
}

// waitForFlush blocks a change while the journal is too large or too old. This limits what a crash
// of this machine can lose. While the journal waits for closed files, only commits go on.
func (h *heldInodes) waitForFlush(ctx context.Context, s *session.Session, op meta.Op) error {
	for {
		h.mu.Lock()
		var moved <-chan struct{}
		switch order := &h.journal.order; {
		case h.owner != s, op.Code() == meta.CodeCommit && len(order.overtaken) > 0:
		case order.storing != nil:
			moved = order.storing
		case h.journal.late():
			moved = h.journal.whenChanged(true)
		}
		h.mu.Unlock()
		if moved == nil {
			return nil
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// mayEvaluate reports whether the held state may be used for op. The commit of an overtaken file
// enters the journal even in an outage, where it gets a premise like the records that wait for it.
// mu is held.
func (h *heldInodes) mayEvaluate(s *session.Session, op meta.Op, late func() bool) bool {
	return h.leasesValid(s) || h.owner == s && !s.Over() && !h.journal.carrying() && h.journal.awaitsCommit(op) && late()
}

// nameless reports whether a file that a record has changed is deleted. mu is held.
func (h *heldInodes) nameless(ino honeyant.Ino) bool {
	return !h.shadow.Has(ino) || h.shadow.Unlinked(ino)
}
