package trash

import (
	"cmp"
	"path"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// item is what is remembered of an entry while many are compared.
type item struct {
	id, size    uint64
	path        string       // follows renames of the directories above, if those are known
	at, written int64        // Unix nanoseconds; written is 0 if it is not known
	before      int64        // when the version before it was deleted, or 0
	expires     int64        // Unix seconds
	ino, parent honeyant.Ino // parent is 0 if it is not known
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

func (it *item) position() string { return record.Numbered(it.path, it.id) }

func itemOf(id uint64, d *record.Deleted, at string) item {
	it := item{id: id, size: d.Size, path: at, at: d.At.Std().UnixNano(), expires: d.Expires, ino: d.Ino, uid: d.UID, mode: d.Mode, link: d.Link}
	if o := d.Origin; o != nil {
		it.parent, it.written, it.spent = o.Parent, o.Mtime.Std().UnixNano(), o.Spent
		if o.Carried {
			it.rank = len(d.Path)
		}
	}
	return it
}

// below selects a path and all below it.
func below(top string) func(string) bool { return func(at string) bool { return within(at, top) } }

// shows reports whether an entry is the caller's: a file that the caller could reach, and that
// belonged to the caller or lay in the caller's directory.
func (b Bin) shows(d *record.Deleted) bool {
	o := d.Origin
	return b.As == nil || o != nil && (d.UID == b.As.UID || o.ParentUID == b.As.UID) && o.Gates.Admit(*b.As)
}

// load reads a record of the applied state. It keeps the first error in failed.
func (b Bin) load(key []byte, fields func(*wire.Codec), failed *error) bool {
	raw, ok, err := b.State.Get(record.StoredTrashKey(key))
	if ok && err == nil {
		err = wire.Unmarshal(raw, fields)
	}
	*failed = cmp.Or(*failed, err)
	return ok && err == nil
}

// liveTree looks paths up in the applied state. It recalls no lease, so it may lag by a second.
type liveTree struct {
	dir   string // the last one that was asked for, with its slash
	entry record.Dentry
}

// typeAt returns the type bits of what has a name, or 0.
func (t *liveTree) typeAt(b Bin, at string, failed *error) uint32 { return t.find(b, at, failed).Type }

// dirAt returns the directory that has a name, or 0.
func (t *liveTree) dirAt(b Bin, at string, failed *error) honeyant.Ino {
	if at == "/" {
		return honeyant.RootIno
	}
	if e := t.find(b, at, failed); e.Type == honeyant.ModeDir {
		return e.Ino
	}
	return 0
}

func (t *liveTree) find(b Bin, at string, failed *error) record.Dentry {
	step := func(dir record.Dentry, name string) (e record.Dentry) {
		if dir.Ino != 0 {
			b.load(record.DentryKey(b.Volume, dir.Ino, name), e.Fields, failed)
		}
		return e
	}
	dir, name := path.Split(at)
	if dir != t.dir {
		t.dir, t.entry = dir, record.Dentry{Ino: honeyant.RootIno, Type: honeyant.ModeDir}
		for name := range strings.FieldsFuncSeq(dir, func(r rune) bool { return r == '/' }) {
			t.entry = step(t.entry, name)
		}
	}
	return step(t.entry, name)
}
