package history

import (
	"bytes"
	"cmp"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/kv"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/rpc/wire"
)

// View reads a view under its own numbers, as if it were a stored tree.
type View struct {
	record.View
	db kv.Reader
	v  honeyant.VolumeID
}

// Find returns the view that a number belongs to. If there is none, the result is empty.
func Find(db kv.Reader, v honeyant.VolumeID, id uint64) (*View, error) {
	w, err := Before(db, v, id+1, func(*record.View) bool { return true })
	if !w.Owns(id) {
		w.View = record.View{}
	}
	return w, err
}

// Before returns the newest view with a base below limit that fits, or an empty one.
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

func (w *View) past() Past { return Past{w.db, w.Base} }

// step returns a directory's place on the way to the tree, or the zero value.
func (w *View) step(dir honeyant.Ino) record.Step {
	for _, s := range w.Path {
		if s.Dir == dir {
			return s
		}
	}
	return record.Step{}
}

// Get implements kv.Reader.
func (w *View) Get(key []byte) ([]byte, bool, error) {
	if key[0] == record.TabXattr && bytes.Equal(key, record.XattrKey(w.v, w.Root(), record.XattrSnapshot)) {
		return bytes.Clone(w.Note), true, nil
	}
	key = shift(key, -w.Base)
	_, id, _ := Owner(key)
	if member, err := isMember(w.db, w.v, id, w.Base); !member || err != nil {
		return nil, false, err
	}
	value, ok, err := w.past().Get(key)
	if !ok || err != nil {
		return nil, false, err
	}
	return w.translate(key, value)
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
	var damaged error
	err := w.past().scan(shift(lower, -w.Base), shift(upper, -w.Base), direction, func(key, value []byte) bool {
		value, ok, err := w.translate(key, value)
		damaged = err
		return err == nil && (!ok || fn(shift(key, w.Base), value))
	})
	return cmp.Or(err, damaged)
}

// translate moves the numbers in a record into the view's range; ok false: the view omits it.
func (w *View) translate(key, value []byte) (_ []byte, ok bool, err error) {
	_, id, _ := Owner(key)
	step, base := w.step(honeyant.Ino(id)), honeyant.Ino(w.Base)
	switch key[0] {
	case record.TabDentry:
		var d record.Dentry
		_, name := record.SplitDentry(key)
		if err := wire.Unmarshal(value, d.Fields); err != nil || d.Ino.InSnapshot() || step.Name != "" && name != step.Name {
			return nil, false, err
		}
		d.Ino += base
		value = wire.Newest.Marshal(d.Fields)
	case record.TabInode:
		var i record.Inode
		if err := wire.Unmarshal(value, i.Fields); err != nil {
			return nil, false, err
		}
		switch i.Attr.Ino += base; {
		case i.Attr.Ino == w.Root():
			i.Parent, i.Name, i.Marks = w.Home, w.Name, i.Marks|record.MarkXattr
		case i.Attr.IsDir():
			i.Parent += base
		case i.Attr.IsFile():
			i.Data += record.DataID(base)
		}
		i.Attr.Nlink, i.Attr.Quota, i.QuotaRoot = cmp.Or(step.Links, i.Attr.Nlink), 0, false
		value = wire.Newest.Marshal(i.Fields)
	}
	return value, true, nil
}
