package metacache

import (
	"context"
	"maps"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
	keys "github.com/honeyant/honeyant/meta/record"
)

// A change that goes to the leader also outdates this volume's own cache, and others may see it
// before the reply arrives. So its inodes are busy from before the request until its outcome is
// known, and the cache does not serve them. Afterwards the cache takes over what the reply fully
// describes, and drops the rest.

// overtaken reports whether the reply to a request sent at generation since may predate local
// changes. That is so if the journal has since released an inode that the reply found by name: the
// leader may have replied before it had that inode's last flush.
func (n *cache) overtaken(r meta.Reply, since uint64) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	released := func(ino honeyant.Ino) bool { return n.released[genSlot(ino)] > since }
	switch r := r.(type) {
	case *meta.EntryReply:
		return released(r.Attr.Ino)
	case *meta.ReadDirReply:
		return r.Plus && slices.ContainsFunc(r.Entries, func(e meta.DirEntry) bool { return released(e.Ino) })
	}
	return false
}

// noteReleased records that the journal drops inodes. Call it in the same critical section.
func (n *cache) noteReleased(inos []honeyant.Ino) {
	n.bump(inos)
	for _, ino := range inos {
		n.released[genSlot(ino)] = n.gen
	}
}

// cacheable reports whether the reply to a read can be cached.
func cacheable(op meta.Op) bool {
	switch op := op.(type) {
	case *meta.Lookup, *meta.GetAttr, *meta.ReadDir, *meta.ReadLink, *meta.ListXattr, *meta.Open, *meta.Extents:
		return true
	case *meta.GetXattr:
		return op.Name != keys.XattrGrown && op.Name != keys.XattrFirst
	}
	return false
}

// change sends a change to the leader. Meanwhile the inodes that it is known to touch, and those in
// more, are marked busy.
func (n *cache) change(ctx context.Context, s *session.Session, op meta.Op, more []honeyant.Ino) (meta.Reply, error) {
	inos, since, mine := n.markBusy(s, op, more)
	if len(inos) > 0 || !mine {
		n.watchers.Invalidate(inos, ChangedRemotely)
	}
	w := meta.Want{Settled: func() { n.settled(s, inos) }, Hold: s.Exclusive}
	for _, ino := range inos {
		w.Cover = append(w.Cover, lease.OpenFile{Volume: n.volume, Ino: ino})
	}
	answered := n.requests.trackChange(ctx, op, &w)
	r, held, err := s.Leases.DoLeased(ctx, op, w)
	answered(r, err)
	if held.Open {
		return r, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	good := n.inForce(s) && held.Era != 0 && held.Era == n.era
	n.unmarkBusy(s, inos)
	if good {
		n.usage.noteLeased(op, held.Shared)
	}
	e := changeEffect{n: n, held: held, since: since}
	switch {
	case err != nil && changedNothing(err):
	case err != nil || !good:
		n.dropAll(inos)
	default:
		for _, ino := range inos {
			if !e.allowed(ino) {
				n.drop(ino)
			}
		}
		if !e.put(op, r) {
			n.dropAll(inos)
		}
	}
	n.bump(inos)
	return r, err
}

// changedNothing reports whether err proves that the operation had no effect.
func changedNothing(err error) bool {
	switch honeyant.KindOf(err) {
	case honeyant.Exist, honeyant.NotExist, honeyant.NotDir, honeyant.IsDir, honeyant.NotEmpty, honeyant.NoAttr, honeyant.Invalid, honeyant.NotPermitted:
		return true
	}
	return false
}

// markBusy stops the cache from serving the inodes that a change is known to touch. mine reports
// whether s owns the cache.
func (n *cache) markBusy(s *session.Session, op meta.Op, more []honeyant.Ino) (inos []honeyant.Ino, since uint64, mine bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.owner != s {
		return nil, n.gen, false
	}
	add := func(ino honeyant.Ino) {
		if slices.Contains(inos, ino) {
			return
		}
		if ino != 0 {
			inos = append(inos, ino)
		}
	}
	for _, ino := range more {
		add(ino)
	}
	_, making := op.(*meta.Make)
	for _, at := range namedBy(op) {
		add(at.ino)
		if k := n.inodes[at.ino]; k != nil && at.name != "" && !making {
			add(k.entries[at.name].ino)
		}
	}
	for _, ino := range inos {
		n.busy[ino]++
	}
	n.bump(inos)
	return inos, n.gen, true
}

func (n *cache) bump(inos []honeyant.Ino) {
	n.gen++
	for _, ino := range inos {
		n.changed[genSlot(ino)] = n.gen
	}
	n.recent.note(inos, n.gen, len(n.held.taking) > 0)
}

func (n *cache) unmarkBusy(s *session.Session, inos []honeyant.Ino) {
	if n.owner != s {
		return
	}
	for _, ino := range inos {
		n.busy[ino]--
		if n.busy[ino] <= 0 {
			delete(n.busy, ino)
		}
	}
}

// settled is called when a change with an unknown outcome has either been applied or can no longer
// be.
func (n *cache) settled(s *session.Session, inos []honeyant.Ino) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.owner != s {
		return
	}
	n.unmarkBusy(s, inos)
	n.dropAll(inos)
	n.bump(inos)
}

// changeEffect applies the result of one of this volume's changes to the cache. n.mu is held.
type changeEffect struct {
	n     *cache
	held  meta.Held
	since uint64
}

// allowed reports whether the inode's lease is still valid.
func (e *changeEffect) allowed(ino honeyant.Ino) bool {
	return ino != 0 && e.n.recalled[genSlot(ino)] <= e.since && !isExcepted(e.held, ino) && !e.n.held.isUnreturned(ino)
}

// undisturbed reports whether no other change touched the inode meanwhile.
func (e *changeEffect) undisturbed(ino honeyant.Ino) bool {
	return max(e.n.changed[genSlot(ino)], e.n.noticed[genSlot(ino)]) <= e.since
}

// attr caches an inode's attributes after the change.
func (e *changeEffect) attr(a honeyant.Attr) {
	if !e.allowed(a.Ino) {
		return
	}
	if k := e.n.inodes[a.Ino]; k != nil && k.known || e.undisturbed(a.Ino) {
		e.n.setAttr(a)
	}
}

// name caches what a name refers to after the change. dir is the directory's new attributes, and to
// is nil if the name was removed.
func (e *changeEffect) name(dir *honeyant.Attr, name string, to *honeyant.Attr) {
	if !e.allowed(dir.Ino) {
		return
	}
	next := cachedEntry{at: dir.Version}
	if to != nil {
		next.ino = to.Ino
		next.kind = to.Mode & honeyant.ModeType
	}
	k := e.n.entry(dir.Ino)
	old, had := k.entries[name]
	switch {
	case had && old.at > next.at:
	case had || k.complete || e.undisturbed(dir.Ino):
		e.n.setName(dir.Ino, name, next)
	default: // the entry from a later change may have been evicted
		k.listed = false
	}
}

// xattrs drops the cached values of extended attributes. With all, it also drops the knowledge of
// which do not exist.
func (e *changeEffect) xattrs(ino honeyant.Ino, all bool) {
	k := e.n.inodes[ino]
	if k == nil {
		return
	}
	k.names = nil
	k.allNames = false
	k.noXattrs = k.noXattrs && !all
	maps.DeleteFunc(k.xattrs, func(_ string, value []byte) bool { return all || value != nil })
}

// removed updates the cache for an inode that has lost a name.
func (e *changeEffect) removed(a honeyant.Attr) {
	if a.Nlink == 0 {
		e.n.drop(a.Ino)
	} else {
		e.attr(a)
	}
}

// put applies a reply to the cache. It returns false if the reply does not fully describe the
// change.
func (e *changeEffect) put(op meta.Op, reply meta.Reply) bool {
	switch r := reply.(type) {
	case *meta.EntryReply:
		return e.entry(op, r)
	case *meta.RemovedReply:
		name := ""
		switch op := op.(type) {
		case *meta.Unlink:
			name = op.Name
		case *meta.Rmdir:
			name = op.Name
		default:
			return false
		}
		e.attr(r.Dir)
		e.name(&r.Dir, name, nil)
		e.removed(r.Attr)
		return true
	case *meta.RenameReply:
		// The reply does not describe a whiteout.
		if op, ok := op.(*meta.Rename); ok && !op.Whiteout() {
			e.rename(op, r)
			return true
		}
	case *meta.AttrReply:
		_, plain := op.(*meta.SetAttr)
		e.attr(r.Attr)
		e.xattrs(r.Attr.Ino, !plain)
		return true
	case *meta.CommitReply:
		e.attr(r.Attr)
		e.xattrs(r.Attr.Ino, false)
		return true
	}
	return false
}

func (e *changeEffect) entry(op meta.Op, r *meta.EntryReply) bool {
	if r.Dir.Ino == 0 {
		return true // the name already existed
	}
	switch op := op.(type) {
	case *meta.Make:
		e.attr(r.Dir)
		e.name(&r.Dir, op.Name, &r.Attr)
		e.attr(r.Attr)
		if k := e.n.inodes[r.Attr.Ino]; k != nil && e.allowed(r.Attr.Ino) {
			k.complete = r.Attr.IsDir() && e.undisturbed(r.Attr.Ino)
			k.target = op.Target
		}
		return true
	case *meta.Link:
		e.attr(r.Dir)
		e.name(&r.Dir, op.Name, &r.Attr)
		e.attr(r.Attr)
		return true
	}
	return false
}

func (e *changeEffect) rename(op *meta.Rename, r *meta.RenameReply) {
	if r.OldDir.Ino == 0 {
		return // both names referred to the same inode
	}
	e.attr(r.OldDir)
	e.attr(r.NewDir)
	if op.Exchange {
		e.name(&r.OldDir, op.OldName, &r.Other)
		e.attr(r.Other)
	} else {
		e.name(&r.OldDir, op.OldName, nil)
		if r.Other.Ino != 0 {
			e.removed(r.Other)
		}
	}
	e.name(&r.NewDir, op.NewName, &r.Moved)
	e.attr(r.Moved)
}

// ifUnchanged hands inodes over from the cache to the journal, and reports whether it did. It does
// nothing if this volume changed inos[0] after generation since. Otherwise it calls fn with the
// other inodes that did change. If fn returns true, it drops the unchanged ones from the cache. fn
// must not block.
func (n *cache) ifUnchanged(s *session.Session, inos []honeyant.Ino, since uint64, fn func(but []honeyant.Ino) bool) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.inForce(s) {
		return false
	}
	same := make([]honeyant.Ino, 0, len(inos))
	var but []honeyant.Ino
	for i, ino := range inos {
		isUnchanged := n.changed[genSlot(ino)] <= since || n.recent.rulesOut(ino, since)
		switch {
		case isUnchanged && n.busy[ino] == 0:
			// Recalls do not matter: they preceded the grant, or the session has removed the inode
			// from it.
			same = append(same, ino)
		case i == 0:
			return false
		default:
			but = append(but, ino)
		}
	}
	if !fn(but) {
		return false
	}
	n.dropAll(same)
	n.bump(same)
	return true
}

// handOver calls drop, which removes inodes from the journal's state and returns them. In the same
// critical section it invalidates replies in flight for them, which may be older than what the
// journal has already answered. drop must not block.
func (n *cache) handOver(drop func() []honeyant.Ino) []honeyant.Ino {
	n.mu.Lock()
	defer n.mu.Unlock()
	inos := drop()
	n.dropAll(inos)
	n.noteReleased(inos)
	return inos
}
