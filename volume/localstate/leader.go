package localstate

import (
	"context"
	"maps"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/volume/session"
)

// prepareRead makes ready for the leader answering op: what it may look at is flushed.
func (st *State) prepareRead(ctx context.Context, op meta.Op) error {
	inos := st.inodesNamedBy(op)
	st.mu.Lock()
	behind := false
	for _, ino := range inos {
		behind = behind || st.journal.pending[ino] > 0
	}
	st.mu.Unlock()
	if !behind {
		return nil
	}
	return st.Flush(ctx)
}

// prepareChange makes ready for the leader carrying out op: what was changed here is flushed, and
// what op may change is not changed here any more, nor taken again, until clearReturning is called
// with the answer. The leader goes on counting it as held here until it is recalled, or taken
// again, so that nobody else sees a file whose bytes are not committed yet.
func (st *State) prepareChange(ctx context.Context, s *session.Session, op meta.Op) (inos []honeyant.Ino, err error) {
	if inos, err = st.inodesChangedBy(ctx, s, op); err != nil {
		return nil, err
	}
	var held []honeyant.Ino
	st.mu.Lock()
	for _, ino := range inos {
		st.returning[ino]++
		if st.owner == s && st.shadow.Leave(ino) {
			held = append(held, ino)
		}
	}
	st.mu.Unlock()
	st.startPending(held)
	for {
		if err := st.Flush(ctx); err != nil {
			return inos, err
		}
		if len(held) == 0 {
			return inos, nil
		}
		st.mu.Lock()
		dropped := st.drop(s, inos)
		st.cache.noteReleased(inos)
		if dropped {
			st.noteUnused(s, held)
		}
		st.mu.Unlock()
		if dropped {
			return inos, nil
		}
	}
}

// startPending sends what is dirty of inodes that are about to be let go of, and notes it: until it
// is committed the next leader, too, has to count them as held.
func (st *State) startPending(inos []honeyant.Ino) {
	for _, ino := range inos {
		ended := st.files.StartWriteback(ino)
		st.mu.Lock()
		maps.DeleteFunc(st.writebacks, func(_ honeyant.Ino, ended func() bool) bool { return ended() })
		if ended != nil {
			st.writebacks[ino] = ended
		}
		st.mu.Unlock()
	}
}

// inodesChangedBy lists the inodes that a change names, with those that its names stand for: what
// is held of them must not be changed here at the same time. What nobody here knows of a name is
// asked for.
func (st *State) inodesChangedBy(ctx context.Context, s *session.Session, op meta.Op) (inos []honeyant.Ino, err error) {
	inos = st.inodesNamedBy(op)
	st.mu.Lock()
	idle := st.shadow.Len() == 0
	st.mu.Unlock()
	if _, making := op.(*meta.Make); idle || making {
		return inos, nil
	}
	for _, n := range namedBy(op) {
		st.mu.Lock()
		held := st.shadow.Knows(n.ino, n.name)
		st.mu.Unlock()
		if n.name == "" || held {
			continue
		}
		child, known := st.cache.child(s, n.ino, n.name)
		if !known {
			r, err := st.Do(ctx, s, &meta.Lookup{Volume: st.o.Volume, Parent: n.ino, Name: n.name})
			if e, ok := r.(*meta.EntryReply); ok && err == nil {
				child = e.Attr.Ino
			} else if session.OutcomeUnknown(err) {
				return nil, err
			}
		}
		if child != 0 {
			inos = append(inos, child)
		}
	}
	return inos, nil
}

// inodesNamedBy lists the inodes that an operation names, and those that its names are known to
// stand for.
func (st *State) inodesNamedBy(op meta.Op) (inos []honeyant.Ino) {
	st.mu.Lock()
	defer st.mu.Unlock()
	for _, n := range namedBy(op) {
		inos = append(inos, n.ino)
		if n.name == "" {
			continue
		}
		if child, _, ok := st.shadow.Child(n.ino, n.name); ok {
			inos = append(inos, child)
		}
	}
	return inos
}

// named is an inode, or with a name what that stands for in it as well.
type named struct {
	ino  honeyant.Ino
	name string
}

// InodeOf returns the inode that an operation names first, 0 if there is none.
func InodeOf(op meta.Op) honeyant.Ino {
	if all := namedBy(op); len(all) > 0 {
		return all[0].ino
	}
	return 0
}

// namedBy lists what an operation names.
func namedBy(op meta.Op) []named {
	switch op := op.(type) {
	case *meta.Make:
		return []named{{op.Parent, op.Name}}
	case *meta.Link:
		return []named{{op.Ino, ""}, {op.Parent, op.Name}}
	case *meta.Unlink:
		return []named{{op.Parent, op.Name}}
	case *meta.Rmdir:
		return []named{{op.Parent, op.Name}}
	case *meta.Rename:
		return []named{{op.OldParent, op.OldName}, {op.NewParent, op.NewName}}
	case *meta.SetAttr:
		return []named{{op.Ino, ""}}
	case *meta.SetXattr:
		return []named{{op.Ino, ""}}
	case *meta.RemoveXattr:
		return []named{{op.Ino, ""}}
	case *meta.Commit:
		return []named{{op.Ino, ""}}
	case *meta.Allocate:
		return []named{{op.Ino, ""}}
	case *meta.Punch:
		return []named{{op.Ino, ""}}
	case *meta.Clone:
		return []named{{op.Src, ""}, {op.Dst, ""}}
	case *meta.Lookup:
		return []named{{op.Parent, op.Name}}
	case *meta.GetAttr:
		return []named{{op.Ino, ""}}
	case *meta.ReadDir:
		return []named{{op.Dir, ""}}
	case *meta.ReadLink:
		return []named{{op.Ino, ""}}
	case *meta.GetXattr:
		return []named{{op.Ino, ""}}
	case *meta.ListXattr:
		return []named{{op.Ino, ""}}
	case *meta.Extents:
		return []named{{op.Ino, ""}}
	case *meta.Open:
		return []named{{op.Ino, ""}}
	case *meta.Seek:
		return []named{{op.Ino, ""}}
	case *meta.GetLock:
		return []named{{op.Ino, ""}}
	}
	return nil
}

// overlay puts what is held into what the leader answered of the rest; behind says that of
// something that is being given back the leader did not know all yet.
func (st *State) overlay(r meta.Reply) (behind bool) {
	st.mu.Lock()
	defer st.mu.Unlock()
	put := func(a *honeyant.Attr) {
		if st.shadow.Version(a.Ino) <= a.Version {
			return
		}
		if own, ok := st.shadow.Attr(a.Ino); ok {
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
