package trash

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/rpc/wire"
)

// item is what is remembered of an entry while many are compared.
type item struct {
	id, size    uint64
	path        string // follows renames of the directories above, if those are known
	at, written int64  // Unix nanoseconds; written is 0 if it is not known
	before      int64  // when the version before it was deleted, or 0
	expires     int64  // Unix seconds
	ino         honeyant.Ino
	uid, mode   uint32
	rank        int // of entries that were carried together, a directory counts as deleted last
	link        bool
	spent       bool // see record.Origin
}

func (it *item) dir() bool  { return it.mode&honeyant.ModeType == honeyant.ModeDir }
func (it *item) file() bool { return it.mode&honeyant.ModeType == honeyant.ModeFile }

func newestFirst(a, b item) int {
	return cmp.Or(cmp.Compare(b.at, a.at), cmp.Compare(a.rank, b.rank), cmp.Compare(b.id, a.id))
}

// each visits the entries that the caller may see and whose path is wanted. An entry has two paths
// if a directory above it was renamed since. The present one is tried first.
func (b Bin) each(wanted func(path string) bool, fn func(item)) error {
	parents, err := b.parents()
	if err != nil {
		return err
	}
	return b.scan(record.TabDeleted, func(id uint64, d *record.Deleted) bool {
		it := item{id: id, size: d.Size, path: d.Path, at: d.At.Std().UnixNano(), expires: d.Expires, ino: d.Ino, uid: d.UID, mode: d.Mode, link: d.Link}
		if o := d.Origin; o != nil {
			it.written, it.spent = o.Mtime.Std().UnixNano(), o.Spent
			if o.Carried {
				it.rank = len(d.Path)
			}
			if dir := parents[o.Parent]; dir != "" && dir != path.Dir(d.Path) && wanted(path.Join(dir, path.Base(d.Path))) {
				it.path = path.Join(dir, path.Base(d.Path))
			}
		}
		if wanted(it.path) && b.shows(d) {
			fn(it)
		}
		return true
	})
}

// below selects a path and all below it.
func below(top string) func(string) bool { return func(at string) bool { return within(at, top) } }

// shows reports whether an entry is the caller's: a file that the caller could reach, and that
// belonged to the caller or lay in the caller's directory.
func (b Bin) shows(d *record.Deleted) bool {
	o := d.Origin
	return b.As == nil || o != nil && (d.UID == b.As.UID || o.ParentUID == b.As.UID) && o.Gates.Admit(*b.As)
}

// parents returns the present paths of the directories that entries were deleted from; "" if one is
// not known, or hidden from the caller.
func (b Bin) parents() (map[honeyant.Ino]string, error) {
	type name struct {
		parent honeyant.Ino
		path   string
	}
	var asked []honeyant.Ino
	deleted, found := map[honeyant.Ino]name{}, map[honeyant.Ino]string{honeyant.RootIno: "/"}
	err := b.scan(record.TabDeleted, func(_ uint64, d *record.Deleted) bool {
		if d.Origin != nil {
			if asked = append(asked, d.Origin.Parent); d.IsDir() && (b.As == nil || d.Origin.Gates.Admit(*b.As)) {
				deleted[d.Ino] = name{d.Origin.Parent, d.Path}
			}
		}
		return true
	})
	var find func(honeyant.Ino) string
	find = func(dir honeyant.Ino) string {
		if at, known := found[dir]; known {
			return at
		}
		found[dir] = "" // directories were deleted at different times, so they may form a circle
		n, ok := deleted[dir]
		if i := new(record.Inode); !ok && b.load(record.InoKey(record.TabInode, b.Volume, dir), i.Fields, &err) {
			n, ok = name{i.Parent, i.Name}, b.lists(i.Parent, &err)
		}
		if ok && find(n.parent) != "" {
			found[dir] = path.Join(found[n.parent], path.Base(n.path))
		}
		return found[dir]
	}
	for _, dir := range slices.Compact(asked) {
		find(dir)
	}
	return found, err
}

// lists reports whether the caller may list and search a live directory.
func (b Bin) lists(dir honeyant.Ino, failed *error) bool {
	var i record.Inode
	if b.As == nil || !b.load(record.InoKey(record.TabInode, b.Volume, dir), i.Fields, failed) {
		return b.As == nil
	}
	list, _, err := b.State.Get(record.XattrKey(b.Volume, dir, record.XattrAccess))
	*failed = cmp.Or(*failed, err)
	return acl.Gate{UID: i.Attr.UID, GID: i.Attr.GID, Mode: i.Attr.Mode, ACL: string(list)}.Allows(*b.As, acl.Read|acl.Search)
}

// load reads a record of the applied state. It keeps the first error in failed.
func (b Bin) load(key []byte, fields func(*wire.Codec), failed *error) bool {
	raw, ok, err := b.State.Get(key)
	if ok && err == nil {
		err = wire.Unmarshal(raw, fields)
	}
	*failed = cmp.Or(*failed, err)
	return ok && err == nil
}

// typeAt returns the type bits of what has a name in the applied state, or 0. It recalls no lease,
// so it may lag by a second.
func (b Bin) typeAt(at string, failed *error) uint32 {
	e := record.Dentry{Ino: honeyant.RootIno, Type: honeyant.ModeDir}
	for name := range strings.FieldsFuncSeq(at, func(r rune) bool { return r == '/' }) {
		if !b.load(record.DentryKey(b.Volume, e.Ino, name), e.Fields, failed) {
			return 0
		}
	}
	return e.Type
}
