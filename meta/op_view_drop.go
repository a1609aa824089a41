package meta

import (
	"bytes"
	"cmp"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/history"
	"github.com/honeyant/honeyant/meta/record"
)

// DropView deletes a view. SweepViews later frees the saved values that only this view needed.
// DropView returns Conflict if a file in the view is open (rule 22). Only the leader runs it.
type DropView struct {
	Volume honeyant.VolumeID
	Base   uint64
}

// Code implements Op.
func (*DropView) Code() Code { return CodeDropView }

func (*DropView) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *DropView) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Base)
}

func (o *DropView) eval(tx *Tx) (Reply, error) {
	const op = "meta.DropView"
	w, err := tx.loadView(op, o.Volume, o.Base)
	if err == nil && w.Home != 0 {
		err = tx.nameView(op, o.Volume, w, "")
	}
	tx.del(record.ViewKey(o.Volume, o.Base))
	head := tx.viewsOf(o.Volume)
	head.Open = head.Open && head.Base != o.Base
	head.SweepFrom(o.Volume, o.Base) // what was saved before it, it has never read
	tx.putViews()
	return &Done{}, err
}

// renameView renames a view's top directory within its home directory.
func (o *Rename) renameView(op string, tx *Tx, root *record.Inode) (Reply, error) {
	w, err := tx.loadView(op, o.Volume, uint64(root.Attr.Ino-honeyant.RootIno))
	if err != nil || tx.Session != 0 || o.NewParent != w.Home || o.Exchange {
		return nil, honeyant.E(op, honeyant.ReadOnly, o.OldName, nil)
	}
	return &RenameReply{Moved: root.Attr}, tx.nameView(op, o.Volume, w, o.NewName)
}

// SweepViews does one step of garbage collection. It first deletes the member pages of dropped
// views, and then the saved values that no view needs. It does nothing while a view is being
// created. Only the leader runs it.
type SweepViews struct {
	Volume honeyant.VolumeID
	Limit  uint32 // records to examine; 0: maxSweepViews
}

const (
	maxSweepViews = 600 // each may change five keys
	sweepSkips    = 32  // keys that are stepped over in the time of one that is examined
)

// Code implements Op.
func (*SweepViews) Code() Code { return CodeSweepViews }

func (*SweepViews) newReply() *MoreReply { return new(MoreReply) }

// Fields implements Op.
func (o *SweepViews) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Limit)
}

func (o *SweepViews) eval(tx *Tx) (Reply, error) {
	head := tx.viewsOf(o.Volume)
	if head.Open || len(head.Sweep) == 0 {
		return &MoreReply{}, nil
	}
	table, limit := head.Sweep[0], int(min(cmp.Or(o.Limit, maxSweepViews), maxSweepViews))
	var keys [][]byte
	left := limit * sweepSkips
	tx.scan(append(bytes.Clone(head.Sweep), 0), kv.PrefixEnd(record.VolumeKey(table, o.Volume, 0)), func(k, _ []byte) bool {
		if left--; history.PageBase(k) >= head.Floor { // the keys of both tables end with a base
			keys, left = append(keys, bytes.Clone(k)), left+1-sweepSkips
		}
		if left <= 0 {
			head.Sweep = bytes.Clone(k)
		}
		return left > 0
	})
	var readers history.Finder
	for _, k := range keys {
		if table == record.TabSaved {
			o.sweepSaved(tx, &readers, k)
		} else if !tx.has(record.ViewKey(o.Volume, history.PageBase(k))) {
			tx.del(k)
		}
	}
	switch {
	case left <= 0:
	case table == record.TabMembers:
		head.Sweep = record.VolumeKey(record.TabSaved, o.Volume, 0)
	default:
		head.Sweep = nil
		if view, _ := tx.first(record.VolumeKey(record.TabView, o.Volume, 0)); view == nil {
			tx.del(record.ViewsKey(o.Volume))
			return &MoreReply{}, nil
		}
	}
	tx.putViews()
	return &MoreReply{More: head.Sweep != nil}, nil
}

// sweepSaved deletes a saved value unless a view still reads it. A view reads the first value saved
// at or after its own base. So only the newest view that is not later than the value needs
// checking.
func (o *SweepViews) sweepSaved(tx *Tx, readers *history.Finder, saved []byte) {
	key, base := history.Split(saved)
	_, id, _ := history.Owner(key)
	reader, err := readers.Newest(tx.base, o.Volume, id, base)
	tx.fail(err)
	needed := reader != 0
	if needed && reader < base {
		tx.scan(history.Key(key, reader), saved, func(_, _ []byte) bool {
			needed = false
			return false
		})
	}
	if needed {
		return
	}
	if tx.del(saved); key[0] == record.TabExtent {
		if extent, ok := tx.get(history.ExtentKey(key, base)); ok {
			tx.del(history.ExtentKey(key, base))
			tx.refExtent(history.ExtentKey(key, base), extent, -1)
		}
	}
}
