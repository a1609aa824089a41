package meta

import (
	"fmt"
	"iter"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// entry finds a name in a directory.
func (t *Tx) entry(v honeyant.VolumeID, parent honeyant.Ino, name string) (record.Dentry, bool) {
	var d record.Dentry
	ok := t.load(record.DentryKey(v, parent, name), d.Fields)
	return d, ok
}

// putEntry creates or replaces a directory entry.
func (t *Tx) putEntry(v honeyant.VolumeID, parent honeyant.Ino, name string, a *honeyant.Attr) {
	d := record.Dentry{Ino: a.Ino, Type: a.Mode & honeyant.ModeType}
	t.store(record.DentryKey(v, parent, name), d.Fields)
}

// child looks up a name and loads its inode. It returns Corrupt if the entry's inode is missing.
func (t *Tx) child(op string, v honeyant.VolumeID, parent honeyant.Ino, name string) (*record.Inode, error) {
	d, ok := t.entry(v, parent, name)
	if !ok {
		return nil, honeyant.E(op, honeyant.NotExist, name, t.err)
	}
	i := new(record.Inode)
	if !t.loadInode(v, d.Ino, i) {
		return nil, honeyant.E(op, honeyant.Corrupt, name, fmt.Errorf("%s is missing", record.InoString(d.Ino)))
	}
	return i, nil
}

// named loads a directory and the inode of an entry that is about to be removed.
func (t *Tx) named(op string, v honeyant.VolumeID, parent honeyant.Ino, name string) (dir, child *record.Inode, err error) {
	if err := record.CheckName(op, name); err != nil {
		return nil, nil, err
	}
	if dir, err = t.directory(op, v, parent); err != nil {
		return nil, nil, err
	}
	if child, err = t.child(op, v, parent, name); err != nil {
		return nil, nil, err
	}
	if child.Attr.Ino.InSnapshot() && (t.Session != 0 || t.Shadow) {
		return nil, nil, honeyant.E(op, honeyant.ReadOnly, name, nil)
	}
	return dir, child, nil
}

// empty reports whether a directory has no entries.
func (t *Tx) empty(v honeyant.VolumeID, dir honeyant.Ino) bool {
	none := true
	t.scan(record.DentryFrom(v, dir, 0), record.InoKey(record.TabDentry, v, dir+1), func(_, _ []byte) bool {
		none = false
		return false
	})
	return none
}

// within reports whether dir is top or lies below it.
func (t *Tx) within(op string, v honeyant.VolumeID, dir *record.Inode, top honeyant.Ino) (bool, error) {
	at := dir
	for at.Attr.Ino != top {
		if at.Attr.Ino == honeyant.RootIno {
			return false, nil
		}
		up, err := t.directory(op, v, at.Parent)
		if err != nil {
			return false, err
		}
		at = up
	}
	return true, nil
}

// ancestors yields dir and then its parents up to the root, as they were before this operation. It
// does not record them as read, so it recalls no leases. Each inode is valid only until the next is
// yielded.
func (t *Tx) ancestors(v honeyant.VolumeID, dir *record.Inode) iter.Seq[*record.Inode] {
	return func(yield func(*record.Inode) bool) {
		up := t.slot()
		for at := dir; yield(at) && at.Attr.Ino != honeyant.RootIno; at = up {
			t.key = record.AppendInoKey(t.key[:0], record.TabInode, v, at.Parent)
			raw, ok, err := t.base.Get(t.key)
			if ok && err == nil {
				err = wire.Unmarshal(raw, up.Fields)
			}
			if t.fail(err); !ok || err != nil {
				return
			}
		}
	}
}

// NameCookie returns the cookie under which a listing shows a name.
func NameCookie(name string) uint64 { return record.NameHash(name) }
