package metacache

import (
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// A reply may be out of date when it arrives: a recall, a patch or a change by this volume can
// overtake it. So an inode is cached only if the reply came with its lease in the present era, and
// none of these has touched it since the request was sent.

// learn caches the reply to a read that was sent at generation since.
func (n *cache) learn(s *session.Session, op meta.Op, r meta.Reply, err error, held meta.Held, since uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if held.Era == 0 || !n.inForce(s) || n.era != held.Era {
		return
	}
	may := func(ino honeyant.Ino) bool {
		slot := genSlot(ino)
		return n.recalled[slot] <= since && n.changed[slot] <= since && n.noticed[slot] <= since &&
			n.busy[ino] == 0 && !n.awaitsPatch(ino) && !isExcepted(held, ino) && !n.held.has(ino) && !n.held.isUnreturned(ino)
	}
	attr := func(a honeyant.Attr) {
		if may(a.Ino) {
			n.setAttr(a)
		}
	}
	switch op := op.(type) {
	case *meta.Lookup:
		n.learnLookup(op, r, err, may)
	case *meta.GetXattr:
		n.learnXattr(op, r, err, may)
	case *meta.ReadDir:
		if r, ok := r.(*meta.ReadDirReply); ok && err == nil {
			n.learnList(op, r, may)
		}
	case *meta.ListXattr:
		if r, ok := r.(*meta.XattrListReply); ok && err == nil && may(op.Ino) && len(r.Names) < 64 {
			k := n.entry(op.Ino)
			k.names = slices.Clone(r.Names)
			k.allNames = true
			n.charge(k, int64(len(r.Names))*xattrCost)
		}
	case *meta.ReadLink:
		if r, ok := r.(*meta.ReadLinkReply); ok && err == nil && may(op.Ino) {
			k := n.entry(op.Ino)
			k.target = r.Target
			n.charge(k, int64(len(r.Target)))
		}
	}
	if err != nil {
		return
	}
	switch r := r.(type) {
	case *meta.AttrReply:
		attr(r.Attr)
	case *meta.ExtentsReply:
		attr(r.Attr)
		if may(r.Attr.Ino) {
			switch op := op.(type) {
			case *meta.Open:
				n.learnExtents(0, r)
			case *meta.Extents:
				n.learnExtents(op.Offset, r)
			}
		}
	}
}

func isExcepted(held meta.Held, ino honeyant.Ino) bool {
	return slices.ContainsFunc(held.Except, func(f lease.OpenFile) bool { return f.Ino == ino })
}

func (n *cache) learnLookup(op *meta.Lookup, r meta.Reply, err error, may func(honeyant.Ino) bool) {
	plain := op.Name != "." && op.Name != ".."
	if honeyant.KindOf(err) == honeyant.NotExist && err != nil {
		if plain && may(op.Parent) {
			n.setName(op.Parent, op.Name, cachedEntry{})
		}
		return
	}
	e, ok := r.(*meta.EntryReply)
	if !ok || err != nil {
		return
	}
	if plain && may(op.Parent) {
		n.setName(op.Parent, op.Name, cachedEntry{ino: e.Attr.Ino, kind: e.Attr.Mode & honeyant.ModeType})
	}
	if may(e.Attr.Ino) {
		n.setAttr(e.Attr).noXattrs = e.Bare
		if plain {
			n.setPlace(e.Attr.Ino, op.Parent, meta.NameCookie(op.Name))
		}
		n.learnDetails(&e.Attr, e.Details)
	}
}

func (n *cache) learnXattr(op *meta.GetXattr, r meta.Reply, err error, may func(honeyant.Ino) bool) {
	var value []byte
	if x, ok := r.(*meta.XattrReply); ok && err == nil {
		value = append([]byte{}, x.Value...)
	} else if err == nil || honeyant.KindOf(err) != honeyant.NoAttr {
		return
	}
	if !may(op.Ino) || len(value) > 4<<10 {
		return
	}
	k := n.entry(op.Ino)
	n.charge(k, xattrCost+int64(len(op.Name)+len(value)))
	if k.xattrs == nil {
		k.xattrs = map[string][]byte{}
	}
	k.xattrs[op.Name] = value
}

// learnList caches a part of a listing. Consecutive parts from the start to the end make the
// directory complete.
func (n *cache) learnList(op *meta.ReadDir, r *meta.ReadDirReply, may func(honeyant.Ino) bool) {
	if op.Plus {
		for i := range r.Entries {
			e := &r.Entries[i]
			if !may(e.Ino) {
				continue
			}
			n.setAttr(e.Attr).noXattrs = e.Bare
			n.setPlace(e.Ino, op.Dir, e.Cookie)
			if e.Told {
				n.setContents(&e.Attr, e.Extents, e.Chunks)
			}
			n.learnListedXattrs(e)
		}
	}
	if !may(op.Dir) {
		return
	}
	k := n.entry(op.Dir)
	start := op.Cookie == 0 && op.After == ""
	follows := start || k.listed && k.cookie == op.Cookie && k.lastName == op.After
	shed := k.shrunk
	for i := range r.Entries {
		e := &r.Entries[i]
		n.setName(op.Dir, e.Name, cachedEntry{ino: e.Ino, kind: e.Type})
	}
	if k.shrunk != shed || n.inodes[op.Dir] != k {
		k.listed = false
		return
	}
	if !follows {
		return // a page from the middle
	}
	k.listed = true
	if len(r.Entries) > 0 {
		last := &r.Entries[len(r.Entries)-1]
		k.cookie = last.Cookie
		k.lastName = last.Name
	}
	k.complete = k.complete || r.EOF
}
