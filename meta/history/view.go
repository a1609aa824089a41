package history

import (
	"bytes"
	"cmp"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/meta/record"
)

// View reads a snapshot as if it were a stored tree, with inode numbers and data IDs offset by its
// base. Not safe for concurrent use.
type View struct {
	record.View
	db kv.Reader
	v  honeyant.VolumeID

	recent recent
}

// Find returns the view that a number belongs to. If there is none, the result is empty.
func Find(db kv.Reader, v honeyant.VolumeID, id uint64) (*View, error) {
	w, err := Before(db, v, id+1, func(*record.View) bool { return true })
	if !w.Owns(id) {
		w.View = record.View{}
	}
	return w, err
}

// Before returns the newest view with a base below limit for which fits is true, or an empty view.
func Before(db kv.Reader, v honeyant.VolumeID, limit uint64, fits func(*record.View) bool) (*View, error) {
	w := &View{db: db, v: v}
	var damaged error
	err := db.ScanReverse(record.ViewKey(v, 0), record.ViewKey(v, limit), func(_, value []byte) bool {
		var r record.View
		if damaged = wire.Unmarshal(value, r.Fields); damaged == nil && fits(&r) {
			w.View = r
		}
		return damaged == nil && w.Base == 0
	})
	return w, cmp.Or(err, damaged)
}

// Owns reports whether a number lies in the view's range.
func (w *View) Owns(id uint64) bool { return id-w.Base < w.Span }

func (w *View) past() MemberReader { return MemberReader{w.db, w.Base} }

// step returns dir's Step on the path from the root to the view's tree, or the zero value.
func (w *View) step(dir honeyant.Ino) record.Step {
	for _, s := range w.Path {
		if s.Dir == dir {
			return s
		}
	}
	return record.Step{}
}

// offset returns what the view adds to the original number of a key's owner.
func (w *View) offset(key []byte) (offset uint64, member bool, err error) {
	_, id, _ := Owner(key)
	for _, offset := range []uint64{w.Base, w.Base - record.LinkRoot} {
		if member, err := w.member(id - offset); member || err != nil {
			return offset, member, err
		}
	}
	return w.Base, false, nil
}

// number returns the number of an inode in the view.
func (w *View) number(ino honeyant.Ino) honeyant.Ino {
	return ino&^record.LinkRoot + honeyant.Ino(w.Base)
}

// Get implements kv.Reader.
func (w *View) Get(key []byte) ([]byte, bool, error) {
	if key[0] == record.TabXattr && bytes.Equal(key, record.XattrKey(w.v, w.Root(), record.XattrSnapshot)) {
		return bytes.Clone(w.Note), true, nil
	}
	offset, member, err := w.offset(key)
	if !member || err != nil {
		return nil, false, err
	}
	key = shift(key, -offset)
	value, ok, err := w.original(key)
	if !ok || err != nil {
		return nil, false, err
	}
	return w.translate(key, value)
}

// RootGate returns the permissions that the volume's root had, which a closed view does not show.
func (w *View) RootGate() (acl.Gate, error) {
	open := &View{View: w.View, db: w.db, v: w.v}
	open.Closed = false
	var root record.Inode
	raw, _, err := open.Get(record.InoKey(record.TabInode, w.v, w.Root()))
	if err == nil {
		err = wire.Unmarshal(raw, root.Fields)
	}
	if err != nil {
		return acl.Gate{}, err
	}
	list, _, err := open.Get(record.XattrKey(w.v, w.Root(), record.XattrAccess))
	return acl.Gate{UID: root.Attr.UID, GID: root.Attr.GID, Mode: root.Attr.Mode & 0o7777, ACL: string(list)}, err
}

// Scan implements kv.Reader, for the records of an inode that Get has found.
func (w *View) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	return w.scan(lower, upper, 1, fn)
}

// ScanReverse implements kv.Reader.
func (w *View) ScanReverse(lower, upper []byte, fn func(key, value []byte) bool) error {
	return w.scan(lower, upper, -1, fn)
}

func (w *View) scan(lower, upper []byte, direction int, fn func(key, value []byte) bool) error {
	offset, _, damaged := w.offset(lower)
	err := w.past().scan(shift(lower, -offset), shift(upper, -offset), direction, firstPage, func(key, value []byte) bool {
		w.recent.listed(key, value)
		value, ok, err := w.translate(key, value)
		damaged = cmp.Or(damaged, err)
		return damaged == nil && (!ok || fn(shift(key, offset), value))
	})
	return cmp.Or(err, damaged)
}

// translate offsets the numbers in a record by the view's base. ok is false if the view omits the
// record.
func (w *View) translate(key, value []byte) (_ []byte, ok bool, err error) {
	_, id, _ := Owner(key)
	step := w.step(honeyant.Ino(id))
	switch key[0] {
	case record.TabDentry:
		var d record.Dentry
		_, name := record.SplitDentry(key)
		if err := wire.Unmarshal(value, d.Fields); err != nil || d.Ino.InSnapshot() || step.Name != "" && name != step.Name {
			return nil, false, err
		}
		if d.Ino&record.LinkRoot != 0 {
			if _, err := w.inode(d.Ino); errors.Is(err, ErrLinkLost) {
				return nil, false, nil
			}
		}
		d.Ino = w.number(d.Ino)
		value = wire.Newest.Marshal(d.Fields)
	case record.TabXattr:
		if w.Closed && bytes.Equal(key, record.XattrKey(w.v, honeyant.RootIno, record.XattrAccess)) {
			return nil, false, nil
		}
	case record.TabInode:
		var i record.Inode
		if err := wire.Unmarshal(value, i.Fields); err != nil {
			return nil, false, err
		}
		switch i.Attr.Ino = w.number(i.Attr.Ino); {
		case i.Attr.Ino == w.Root():
			i.Parent, i.Name, i.Marks = w.Home, w.Name, i.Marks|record.MarkXattr
			if w.Closed {
				i.Attr.UID, i.Attr.GID, i.Attr.Mode, i.Marks = 0, 0, honeyant.ModeDir|0o700, i.Marks&^record.MarkAccessACL
			}
		case i.Attr.IsDir():
			i.Parent = w.number(i.Parent)
		case i.Attr.IsFile():
			i.Data += record.DataID(w.Base)
		}
		i.Attr.Nlink, i.Attr.Quota, i.Attr.Tree, i.QuotaRoot = cmp.Or(step.Links, i.Attr.Nlink), 0, 0, false
		value = wire.Newest.Marshal(i.Fields)
	}
	return value, true, nil
}
