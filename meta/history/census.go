package history

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"iter"
	"math/bits"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// Census lists and counts the contents of a view's tree. A Tally does so in far less memory.
type Census struct {
	Members      Members
	Files, Bytes uint64 // without the volume's root
	Outside      uint64 // see record.View
}

// Tally is the members of a view's tree, in at most three bytes for each.
type Tally struct {
	Files, Bytes uint64 // without the volume's root
	Outside      uint64 // see record.View

	members idSet
	told    func(files, bytes uint64)

	// While it is derived from an earlier view:
	next   *View // the view that it is for
	walked idSet // the directories that were added with all their entries
	doubt  bool  // a file that lost a name was kept, because it has another one somewhere
}

// Pages encodes the members.
func (c *Tally) Pages() iter.Seq[Page] { return c.members.pages() }

// Has reports whether the view's stored members are exactly those of a tally.
func (w *View) Has(c *Tally) (bool, error) {
	next, stop := iter.Pull(c.Pages())
	defer stop()
	same := true
	err := eachPage(w.db, w.v, w.Base, func(stored Page) {
		p, _ := next()
		same = same && p.First == stored.First && bytes.Equal(p.Words, stored.Words)
	})
	_, more := next()
	return same && !more, err
}

func (c *Tally) census(err error) (*Census, error) {
	if err != nil {
		return nil, err
	}
	m := Members{}
	for p := range c.Pages() {
		m.add(p)
	}
	return &Census{m, c.Files, c.Bytes, c.Outside}, nil
}

// errRecount means that the census cannot be derived from the changes alone.
var errRecount = errors.New("history: the whole tree must be read")

// ErrLinkLost means that a linked bucket was removed after the view was made. Below level 3 its
// directory is not saved, so the view omits it.
var ErrLinkLost = errors.New("history: a linked bucket is gone")

// Census is Tally for a small tree.
func (w *View) Census(ctx context.Context) (*Census, error) {
	c, err := w.Tally(ctx, nil)
	return c.census(err)
}

// Walk is TallyAll for a small tree.
func (w *View) Walk(ctx context.Context) (*Census, error) {
	c, err := w.TallyAll(ctx, nil)
	return c.census(err)
}

// Tally finds the view's members. If there is an earlier view of the same tree, it starts from that
// and reads only what has changed. No view may be dropped meanwhile. told, unless it is nil, gets
// the totals so far now and then.
func (w *View) Tally(ctx context.Context, told func(files, bytes uint64)) (*Tally, error) {
	old, err := Before(w.db, w.v, w.Base, func(o *record.View) bool {
		return o.Top == w.Top && slices.EqualFunc(o.Path, w.Path, func(a, b record.Step) bool { return a.Dir == b.Dir })
	})
	if err != nil {
		return nil, err
	}
	if old.Base != 0 {
		c := &Tally{Files: old.Files, Bytes: old.Bytes, Outside: old.Outside, members: idSet{}, told: told, next: w, walked: idSet{}}
		if err := c.update(ctx, old); !errors.Is(err, errRecount) && !errors.Is(err, ErrLinkLost) {
			return c, err
		}
	}
	return w.TallyAll(ctx, told)
}

// TallyAll finds the members by reading the whole tree.
func (w *View) TallyAll(ctx context.Context, told func(files, bytes uint64)) (*Tally, error) {
	c := &Tally{Outside: 1, members: idSet{}, told: told}
	err := c.add(ctx, w, w.Top)
	for _, s := range w.Path {
		c.members.set(uint64(s.Dir), true)
	}
	return c, err
}

// update derives the tally from the members of old. It removes the inodes that lost their names,
// recounts changed inodes, and adds those with new names.
func (c *Tally) update(ctx context.Context, old *View) error {
	err := eachPage(old.db, old.v, old.Base, func(p Page) {
		for words := p.Words; len(words) >= 9; words = words[9:] {
			for word := binary.BigEndian.Uint64(words[1:]); word != 0; word &= word - 1 {
				c.members.set(p.First+64*uint64(words[0])+uint64(bits.TrailingZeros64(word)), true)
			}
		}
	})
	if err != nil {
		return err
	}
	added := false
	err = c.renamed(ctx, old, old.member, func(was, is honeyant.Ino) error {
		added = added || is != 0
		return c.remove(ctx, old, was)
	})
	if err != nil {
		return err
	}
	stays := func(id uint64) (bool, error) { return c.members.has(id) && !c.walked.has(id), nil }
	err = old.changed(ctx, record.TabInode, stays, func(key, _ []byte) error {
		_, ino, _ := Owner(key)
		was, err1 := old.inode(honeyant.Ino(ino))
		is, err2 := c.next.inode(honeyant.Ino(ino))
		if err := cmp.Or(err1, err2); err != nil {
			return err
		}
		c.count(was, false)
		c.count(is, true)
		return nil
	})
	if err == nil && added {
		err = c.renamed(ctx, old, stays, func(_, is honeyant.Ino) error { return c.add(ctx, c.next, is) })
	}
	if old.Outside == 0 {
		c.Outside = 0
	}
	// If no member has a name outside the tree, then those that were kept have one inside.
	if err == nil && c.doubt && c.Outside != 1 {
		err = errRecount
	}
	return err
}

// renamed visits the names in some directories that lead to another inode now, or to none.
func (c *Tally) renamed(ctx context.Context, old *View, in func(dir uint64) (bool, error), fn func(was, is honeyant.Ino) error) error {
	return old.changed(ctx, record.TabDentry, in, func(key, saved []byte) error {
		var d record.Dentry
		var err1 error
		if len(saved) > 0 {
			err1 = wire.Unmarshal(saved[1:], d.Fields)
		}
		is, err2 := c.next.entry(key)
		if err := cmp.Or(err1, err2); err != nil || d.Ino == is {
			return err
		}
		return fn(d.Ino, is)
	})
}

// changesAtOnce bounds the changed keys that are kept in memory.
const changesAtOnce = 1024

// changed visits the keys of a table that have changed since the view, if their owner is wanted.
// saved is the Value that the view reads.
func (w *View) changed(ctx context.Context, table byte, wanted func(id uint64) (bool, error), fn func(key, saved []byte) error) error {
	all := prefix(record.VolumeKey(table, w.v, 0))
	for from := all; ; {
		var rows []row
		err := w.db.Scan(from, kv.PrefixEnd(all), func(k, value []byte) bool {
			if PageBase(k) >= w.Base {
				key, base := Split(k)
				rows = append(rows, row{key, bytes.Clone(value), base})
			}
			return len(rows) < changesAtOnce
		})
		more := len(rows) == changesAtOnce
		if more {
			from = append(prefix(rows[len(rows)-1].key), 1)
		}
		for _, r := range firstOfEach(rows) {
			_, id, _ := Owner(r.key)
			ok := err == nil && w.step(honeyant.Ino(id)).Name == ""
			if ok {
				ok, err = wanted(id)
			}
			if ok && err == nil {
				err = fn(r.key, r.value)
			}
		}
		if err = cmp.Or(err, ctx.Err()); err != nil || !more {
			return err
		}
	}
}

// add counts a name in view w, with its inode and everything below that.
func (c *Tally) add(ctx context.Context, w *View, ino honeyant.Ino) error {
	if ino == 0 || ino.InSnapshot() {
		return nil
	}
	i, err := w.inode(ino)
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	if !i.Attr.IsDir() {
		c.Outside--
	}
	if c.members.has(uint64(ino)) {
		return nil
	}
	if c.count(i, true); !i.Attr.IsDir() {
		return nil
	}
	if c.walked != nil {
		c.walked.set(uint64(ino), true)
	}
	return w.entries(ino, func(_ []byte, below honeyant.Ino) error { return c.add(ctx, w, below) })
}

// remove takes away a name in view old, with its inode and what is still below that. The names that
// have changed there are left to the caller.
func (c *Tally) remove(ctx context.Context, old *View, ino honeyant.Ino) error {
	if ino == 0 || ino.InSnapshot() {
		return nil
	}
	i, err := old.inode(ino)
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	if !i.Attr.IsDir() {
		c.Outside++
	}
	if !c.members.has(uint64(ino)) {
		return nil
	}
	if !i.Attr.IsDir() && i.Attr.Nlink > 1 {
		if named, err := c.next.named(ino); named || err != nil {
			c.doubt = true
			return err
		}
	}
	if c.count(i, false); !i.Attr.IsDir() {
		return nil
	}
	return old.entries(ino, func(key []byte, below honeyant.Ino) error {
		if is, err := c.next.entry(key); err != nil || is != below {
			return err
		}
		return c.remove(ctx, old, below)
	})
}

// tellEvery is the number of files between two reports of progress.
const tellEvery = 1024

func (c *Tally) count(i *record.Inode, add bool) {
	sign := uint64(1)
	if !add {
		sign = -sign
	}
	if c.members.set(uint64(i.Attr.Ino), add); i.Attr.Ino != honeyant.RootIno {
		c.Files += sign
	}
	if !i.Attr.IsDir() {
		c.Outside += sign * uint64(i.Attr.Nlink)
	}
	if i.Attr.IsFile() {
		c.members.set(uint64(i.Data), add)
		c.Bytes += sign * i.Attr.Size
	}
	if c.told != nil && c.Files%tellEvery == 0 {
		c.told(c.Files, c.Bytes)
	}
}

// entries visits the names in a directory. Keys and numbers are the original ones, not the view's.
func (w *View) entries(dir honeyant.Ino, fn func(key []byte, ino honeyant.Ino) error) (err error) {
	failed := w.past().Scan(record.DentryFrom(w.v, dir, 0), record.InoKey(record.TabDentry, w.v, dir+1), func(key, value []byte) bool {
		var d record.Dentry
		if err = wire.Unmarshal(value, d.Fields); err == nil {
			err = fn(key, d.Ino)
		}
		return err == nil
	})
	return cmp.Or(failed, err)
}

// entry returns the inode number in a directory entry, or 0. Key and result use the original
// numbers, not the view's.
func (w *View) entry(key []byte) (honeyant.Ino, error) {
	var d record.Dentry
	value, ok, err := w.past().Get(key)
	if ok {
		err = wire.Unmarshal(value, d.Fields)
	}
	return d.Ino, err
}

// named reports whether a member of an earlier view had any name when this one was opened.
func (w *View) named(ino honeyant.Ino) (bool, error) {
	var i record.Inode
	value, ok, err := w.walked(ino)
	if ok {
		err = wire.Unmarshal(value, i.Fields)
	}
	return i.Attr.Nlink > 0, err
}

// inode reads an inode by its original number.
func (w *View) inode(ino honeyant.Ino) (*record.Inode, error) {
	value, ok, err := w.walked(ino)
	if err != nil {
		return nil, err
	}
	if !ok && ino&record.LinkRoot != 0 {
		return nil, ErrLinkLost
	}
	if !ok {
		return nil, honeyant.E("history.Walk", honeyant.Corrupt, record.InoString(ino), errors.New("it has a name, but is missing"))
	}
	i := new(record.Inode)
	return i, wire.Unmarshal(value, i.Fields)
}
