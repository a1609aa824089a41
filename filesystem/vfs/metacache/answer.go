package metacache

import (
	"bytes"
	"slices"
	"sort"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta"
)

// answer serves a read from the cache, if it can.
func (n *cache) answer(s *session.Session, op meta.Op) (r meta.Reply, err error, ok bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.answerLocked(s, op)
}

func (n *cache) answerLocked(s *session.Session, op meta.Op) (r meta.Reply, err error, ok bool) {
	if !n.inForce(s) {
		return nil, nil, false
	}
	switch op := op.(type) {
	case *meta.Lookup:
		return n.lookup(op)
	case *meta.GetAttr:
		if k := n.usable(op.Ino); k != nil && k.known {
			return &meta.AttrReply{Attr: k.attr}, nil, true
		}
	case *meta.ReadLink:
		if k := n.usable(op.Ino); k != nil && k.target != "" {
			return &meta.ReadLinkReply{Target: k.target}, nil, true
		}
	case *meta.GetXattr:
		k := n.usable(op.Ino)
		if k == nil {
			return nil, nil, false
		}
		if value, ok := k.xattrs[op.Name]; ok && value == nil {
			return nil, honeyant.E("meta.GetXattr", honeyant.NoAttr, op.Name, nil), true
		} else if ok {
			return &meta.XattrReply{Value: bytes.Clone(value)}, nil, true
		}
		if (k.noXattrs || k.allNames && !slices.Contains(k.names, op.Name)) && listable(op.Name) {
			return nil, honeyant.E("meta.GetXattr", honeyant.NoAttr, op.Name, nil), true
		}
	case *meta.ListXattr:
		if k := n.usable(op.Ino); k != nil && (k.allNames || k.noXattrs) {
			return &meta.XattrListReply{Names: slices.Clone(k.names)}, nil, true
		}
	case *meta.ReadDir:
		return n.list(op)
	case *meta.Extents:
		return n.extents(op)
	}
	return nil, nil, false
}

func (n *cache) lookup(op *meta.Lookup) (meta.Reply, error, bool) {
	if op.Name == "." || op.Name == ".." || op.Name == "" || len(op.Name) > honeyant.MaxName {
		return nil, nil, false
	}
	ino, held := n.held.child(op.Parent, op.Name) // the directory may be held without the file
	if !held {
		dir := n.usable(op.Parent)
		if dir == nil {
			return nil, nil, false
		}
		e, ok := dir.entries[op.Name]
		if !ok && !dir.complete {
			return nil, nil, false
		}
		if !ok {
			n.prefetches.noteAbsent(op.Parent)
		}
		ino = e.ino
	}
	if ino == 0 {
		return nil, honeyant.E("meta.Lookup", honeyant.NotExist, op.Name, nil), true
	}
	if a, ok := n.held.attr(ino); ok {
		return &meta.EntryReply{Attr: a}, nil, true
	}
	if k := n.usable(ino); k != nil && k.known {
		k.noteNameHit()
		return &meta.EntryReply{Attr: k.attr}, nil, true
	}
	return nil, nil, false
}

// list serves part of a listing, if the whole directory is cached.
func (n *cache) list(op *meta.ReadDir) (meta.Reply, error, bool) {
	dir := n.usable(op.Dir)
	if dir == nil || !dir.complete {
		return nil, nil, false
	}
	reply := &meta.ReadDirReply{EOF: true, Plus: op.Plus}
	all := dir.inOrder()
	from := sort.Search(len(all), func(i int) bool {
		l := &all[i]
		return l.cookie > op.Cookie || l.cookie == op.Cookie && op.After != "" && l.name > op.After
	})
	for _, l := range all[from:] {
		e := dir.entries[l.name]
		if e.ino == 0 {
			continue
		}
		if limit := int(op.Limit); limit > 0 && len(reply.Entries) == limit {
			reply.EOF = false
			break
		}
		d := meta.DirEntry{Name: l.name, Ino: e.ino, Type: e.kind, Cookie: l.cookie}
		if op.Plus {
			if a, ok := n.held.attr(e.ino); ok {
				d.Attr = a
			} else if k := n.usable(e.ino); k != nil && k.known {
				d.Attr = k.attr
			} else {
				return nil, nil, false
			}
		}
		reply.Entries = append(reply.Entries, d)
	}
	return reply, nil, true
}
