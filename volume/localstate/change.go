package localstate

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/volume/session"
)

// overtaken reports whether an answer that was asked for at the moment since may be older than what
// was changed here before: the journal has let go of an inode that it finds by name, after a flush
// that the leader may not have known yet.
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

// noteReleased is called in the step in which the journal drops inodes.
func (n *cache) noteReleased(inos []honeyant.Ino) {
	n.bump(inos)
	for _, ino := range inos {
		n.released[genSlot(ino)] = n.gen
	}
}

// cacheable reports whether the answer to a read is of any use later.
func cacheable(op meta.Op) bool {
	switch op.(type) {
	case *meta.Lookup, *meta.GetAttr, *meta.ReadDir, *meta.ReadLink, *meta.GetXattr, *meta.ListXattr, *meta.Open, *meta.Extents:
		return true
	}
	return false
}

// change has the leader carry out a change, with what it is known to touch marked busy, more too.
func (n *cache) change(ctx context.Context, s *session.Session, op meta.Op, more []honeyant.Ino) (meta.Reply, error) {
	inos, since, mine := n.markBusy(s, op, more)
	if len(inos) > 0 || !mine {
		n.invalidate(inos, ChangedRemotely)
	}
	w := meta.Want{Settled: func() { n.settled(s, inos) }}
	for _, ino := range inos {
		w.Cover = append(w.Cover, meta.OpenFile{Volume: n.state.o.Volume, Ino: ino})
	}
	answered := n.state.trackChange(ctx, op, &w)
	r, held, err := s.Leases.DoLeased(ctx, op, w)
	answered(r, err)
	if held.Open {
		return r, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	good := n.inForce(s) && held.Era != 0 && held.Era == n.era
	n.unmarkBusy(s, inos)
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

// changedNothing reports whether an error says that nothing was changed.
func changedNothing(err error) bool {
	switch honeyant.KindOf(err) {
	case honeyant.Exist, honeyant.NotExist, honeyant.NotDir, honeyant.IsDir, honeyant.NotEmpty, honeyant.NoAttr, honeyant.Invalid, honeyant.NotPermitted:
		return true
	}
	return false
}

// markBusy keeps what the change is known to touch from being answered from memory; mine says that
// the memory is the session's.
func (n *cache) markBusy(s *session.Session, op meta.Op, more []honeyant.Ino) (inos []honeyant.Ino, since uint64, mine bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.owner != s {
		return nil, n.gen, false
	}
	add := func(ino honeyant.Ino) {
		for _, had := range inos {
			if had == ino {
				return
			}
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
}

func (n *cache) unmarkBusy(s *session.Session, inos []honeyant.Ino) {
	if n.owner != s {
		return
	}
	for _, ino := range inos {
		if n.busy[ino]--; n.busy[ino] <= 0 {
			delete(n.busy, ino)
		}
	}
}

func (n *cache) dropAll(inos []honeyant.Ino) {
	for _, ino := range inos {
		n.drop(ino)
	}
}

// settled is told that a change, whose outcome had been open, cannot be carried out any more, or
// has been.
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

// changeEffect puts what a change of this volume did into what is remembered. n.mu is held.
type changeEffect struct {
	n     *cache
	held  meta.Held
	since uint64
}

// allowed reports whether the lease lasts.
func (e *changeEffect) allowed(ino honeyant.Ino) bool {
	return ino != 0 && e.n.recalled[genSlot(ino)] <= e.since && !isExcepted(e.held, ino) && !e.n.state.isUnreturned(ino)
}

// undisturbed reports whether no other change of this volume was in progress meanwhile.
func (e *changeEffect) undisturbed(ino honeyant.Ino) bool {
	return e.n.changed[genSlot(ino)] <= e.since
}

// attr takes in attributes after the change.
func (e *changeEffect) attr(a honeyant.Attr) {
	if !e.allowed(a.Ino) {
		return
	}
	if k := e.n.inodes[a.Ino]; k != nil && k.known || e.undisturbed(a.Ino) {
		e.n.setAttr(a)
	}
}

// name takes in what a name stands for after the change; dir are the directory's attributes then.
func (e *changeEffect) name(dir *honeyant.Attr, name string, to *honeyant.Attr) {
	if !e.allowed(dir.Ino) {
		return
	}
	next := cachedEntry{at: dir.Version}
	if to != nil {
		next.ino, next.kind = to.Ino, to.Mode&honeyant.ModeType
	}
	k := e.n.entry(dir.Ino)
	old, had := k.entries[name]
	switch {
	case had && old.at > next.at:
	case had || e.undisturbed(dir.Ino):
		e.n.setName(dir.Ino, name, next)
	default: // a later change may have been forgotten
		k.complete, k.listed = false, false
	}
}

// xattrs forgets values, and with all also which there are not.
func (e *changeEffect) xattrs(ino honeyant.Ino, all bool) {
	k := e.n.inodes[ino]
	if k == nil {
		return
	}
	k.names, k.allNames, k.noXattrs = nil, false, k.noXattrs && !all
	for name, value := range k.xattrs {
		if all || value != nil {
			delete(k.xattrs, name)
		}
	}
}

// removed takes in an inode that has lost a name.
func (e *changeEffect) removed(a honeyant.Attr) {
	if a.Nlink == 0 {
		e.n.drop(a.Ino)
	} else {
		e.attr(a)
	}
}

// put takes in the reply; false if what it says is not known well enough.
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
		if op, ok := op.(*meta.Rename); ok && !op.Whiteout() { // the answer does not tell about that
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
		return true // it was there
	}
	switch op := op.(type) {
	case *meta.Make:
		e.attr(r.Dir)
		e.name(&r.Dir, op.Name, &r.Attr)
		e.attr(r.Attr)
		if k := e.n.inodes[r.Attr.Ino]; k != nil && e.allowed(r.Attr.Ino) {
			k.complete = r.Attr.IsDir()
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
		return // both names stood for the same inode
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

// ifUnchanged runs fn, unless the first inode was changed through this volume since then, with
// the others of which that is so, and forgets what is remembered of the
// rest: from now on the journal answers for them. fn must not wait.
func (n *cache) ifUnchanged(s *session.Session, inos []honeyant.Ino, since uint64, fn func(but []honeyant.Ino) bool) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.inForce(s) {
		return false
	}
	same := make([]honeyant.Ino, 0, len(inos))
	var but []honeyant.Ino
	for i, ino := range inos {
		slot := genSlot(ino)
		switch {
		case n.changed[slot] <= since && n.busy[ino] == 0: // recalls were before the lease was granted, or the session took it out
			same = append(same, ino)
		case i == 0:
			return false
		default:
			but = append(but, ino) // or of one that shares its slot: two answers with a hundred inodes each have some in common
		}
	}
	if !fn(but) {
		return false
	}
	n.dropAll(same)
	n.bump(same)
	return true
}

// handOver runs drop, by which the journal drops the inodes that it tells, and forgets what
// was on its way of them meanwhile: in one step, for that may be older than what the journal has
// said. drop must not wait.
func (n *cache) handOver(drop func() []honeyant.Ino) []honeyant.Ino {
	n.mu.Lock()
	defer n.mu.Unlock()
	inos := drop()
	n.dropAll(inos)
	n.noteReleased(inos)
	return inos
}

// child returns what a name is remembered to stand for.
func (n *cache) child(s *session.Session, dir honeyant.Ino, name string) (ino honeyant.Ino, known bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.inForce(s) {
		return 0, false
	}
	k := n.usable(dir)
	if k == nil {
		return 0, false
	}
	e, ok := k.entries[name]
	return e.ino, ok || k.complete
}
