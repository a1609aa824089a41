package meta

import (
	"encoding/binary"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// MarkTree does one step of marking what a directory held before it got an owner. It returns
// Invalid if the directory holds a part of another tree. From level 3 on.
type MarkTree struct {
	Volume honeyant.VolumeID
	Tree   honeyant.TreeID
}

// Code implements Op.
func (*MarkTree) Code() Code { return CodeMarkTree }

func (*MarkTree) newReply() *MoreReply { return new(MoreReply) }

// Fields implements Op.
func (o *MarkTree) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Tree)
}

func (o *MarkTree) eval(tx *Tx) (Reply, error) {
	ts := trees{tx, o.Volume}
	t := ts.load(o.Tree)
	if !t.Marking {
		return &MoreReply{}, nil
	}
	queues := record.VolumeKey(record.TabMark, o.Volume, 0)
	for left := recountAtOnce; left > 0 && tx.err == nil; left-- {
		if key, _ := tx.first(queues); key != nil && ts.load(honeyant.TreeID(binary.BigEndian.Uint32(key[5:]))).id == 0 {
			tx.del(key) // its tree was dropped halfway
			continue
		}
		key, cursor := tx.first(record.MarkKey(o.Volume, o.Tree, 0)[:9])
		if key == nil {
			t.Marking = false
			ts.put(&t)
			return &MoreReply{}, nil
		}
		tx.del(key)
		done, err := o.markEntries(ts, honeyant.Ino(binary.BigEndian.Uint64(key[9:])), string(cursor), left)
		if err != nil {
			return nil, err
		}
		left -= done
	}
	return &MoreReply{More: true}, nil
}

// markEntries marks up to limit entries of a directory, and queues it again if more follow.
func (o *MarkTree) markEntries(ts trees, dir honeyant.Ino, after string, limit int) (done int, err error) {
	tx := ts.tx
	if !tx.loadInode(o.Volume, dir, new(record.Inode)) {
		return 0, nil
	}
	list := &ReadDir{Volume: o.Volume, Dir: dir, After: after, Limit: uint32(limit)}
	if after != "" {
		list.Cookie = record.NameHash(after)
	}
	r, err := list.eval(tx)
	if err != nil {
		return 0, err
	}
	page := r.(*ReadDirReply)
	for _, e := range page.Entries {
		var i record.Inode
		if e.Ino.InSnapshot() || !tx.loadInode(o.Volume, e.Ino, &i) || i.Attr.Tree == o.Tree {
			continue
		}
		switch other := ts.load(i.Attr.Tree); {
		case other.id != 0 && i.Attr.IsDir():
			return 0, errNested(ts, "contains", other)
		case other.id != 0 && i.Attr.Nlink > 1:
			return 0, honeyant.E("meta.MarkTree", honeyant.Invalid, "", fmt.Errorf(
				"%s/%s of the volume has a hard link in %s, which has or had an owner; replace it with a copy", ts.path(dir), e.Name, ts.path(other.Dir)))
		}
		ts.mark(&i, o.Tree)
		i.Attr.Version++
		tx.putInode(o.Volume, &i)
	}
	if !page.EOF {
		tx.put(record.MarkKey(o.Volume, o.Tree, dir), []byte(page.Entries[len(page.Entries)-1].Name))
	}
	return len(page.Entries), nil
}
