package meta

import (
	"encoding/binary"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/history"
	"github.com/honeyant/honeyant/meta/record"
)

// viewing is an operation's cached state of the copy-on-write snapshots; see package history.
type viewing struct {
	volume honeyant.VolumeID // of head; 0: not loaded yet
	head   record.Views
	last   *history.View // the last view read

	id, base uint64 // the owner of the last changed key, and the newest view that contains it

	// The keys and bytes that save and writeIndex have added. They do not count towards the limits,
	// because a session may already have acknowledged the operation.
	keys, bytes int
}

// viewOf returns the view that a key belongs to, or nil for a stored key.
func (t *Tx) viewOf(key []byte) *history.View {
	v, id, ok := history.Owner(key)
	if !ok || !record.InView(id) || t.Shadow {
		return nil
	}
	if t.views.last == nil || !t.views.last.Owns(id) {
		var err error
		t.views.last, err = history.Find(t.base, v, id)
		t.fail(err)
	}
	return t.views.last
}

// viewsOf returns the state of a volume's views. A caller that changes it must call putViews.
func (t *Tx) viewsOf(v honeyant.VolumeID) *record.Views {
	if t.views.volume != v {
		t.views.volume, t.views.head, t.views.id = v, record.Views{}, 0
		t.load(record.ViewsKey(v), t.views.head.Fields)
	}
	return &t.views.head
}

func (t *Tx) putViews() { t.store(record.ViewsKey(t.views.volume), t.views.head.Fields) }

// preserve is called before a key changes. It saves the value if a view still reads it.
func (t *Tx) preserve(key []byte) {
	if t.Shadow {
		return
	}
	v, id, ok := history.Owner(key)
	if !ok {
		return
	}
	head := t.viewsOf(v)
	counted := id
	if t.Level >= feature.LinksInViews {
		counted &^= record.LinkRoot
	}
	if counted >= head.Span || t.own(key) >= 0 {
		return
	}
	var err error
	if t.views.id != id {
		if t.views.id, t.views.base = id, head.Base; !head.Open {
			t.views.base, err = history.Newest(t.base, v, id, head.Base)
			t.fail(err)
		}
	}
	base := t.views.base
	if base == 0 {
		return
	}
	_, saved := t.get(history.Key(key, base))
	if !saved && base != head.Base { // it may be saved under a later view that was dropped
		saved, err = history.MemberReader{DB: t.base, Base: base}.Changed(key)
		t.fail(err)
	}
	if !saved {
		t.save(v, key, base)
	}
}

func (t *Tx) save(v honeyant.VolumeID, key []byte, base uint64) {
	before := len(t.changes)
	old, existed, err := t.base.Get(key)
	t.fail(err)
	switch {
	case !existed:
		t.put(history.Key(key, base), nil)
	case key[0] == record.TabExtent:
		t.put(history.Key(key, base), history.Value(nil))
		t.put(history.ExtentKey(key, base), old)
		t.refExtent(history.ExtentKey(key, base), old, 1)
	default:
		t.put(history.Key(key, base), history.Value(old))
	}
	if head := t.viewsOf(v); head.Open { // the key may turn out to lie outside the tree
		head.SweepFrom(v, base)
		t.putViews()
	}
	for _, ch := range t.changes[before:] {
		t.views.keys++
		t.views.bytes += len(ch.Key) + len(ch.Value) + 8
	}
}

// refExtent adds a saved extent to its chunk's count and to the usage (delta 1), or removes it
// (delta -1).
func (t *Tx) refExtent(key, extent []byte, delta int64) {
	v, data, _ := history.Owner(key)
	p := record.PlacedExtent{Offset: binary.BigEndian.Uint64(key[13:])}
	t.fail(wire.Unmarshal(extent, p.Fields))
	m := t.fileMap(v, &record.Inode{Data: record.DataID(data)})
	m.shares = true
	m.ref(&p, delta)
	t.fail(m.close())
}

func (t *Tx) loadView(op string, v honeyant.VolumeID, base uint64) (*record.View, error) {
	w := new(record.View)
	if !t.load(record.ViewKey(v, base), w.Fields) {
		return nil, honeyant.E(op, honeyant.NotExist, "snapshot", t.err)
	}
	return w, nil
}

// nameView replaces the entry of a view in its home directory. An empty name removes it.
func (t *Tx) nameView(op string, v honeyant.VolumeID, w *record.View, name string) error {
	home, err := t.directory(op, v, w.Home)
	if err != nil {
		return err
	}
	if w.Name != "" {
		t.del(record.DentryKey(v, w.Home, w.Name))
		home.Attr.Nlink--
	}
	if w.Name = name; name != "" {
		if _, taken := t.entry(v, w.Home, name); taken {
			return honeyant.E(op, honeyant.Exist, name, nil)
		}
		t.putEntry(v, w.Home, name, &honeyant.Attr{Ino: w.Root(), Mode: honeyant.ModeDir})
		home.Attr.Nlink++
	}
	t.dirChanged(home)
	t.putInode(v, home)
	t.store(record.ViewKey(v, w.Base), w.Fields)
	return nil
}
