package meta

import (
	"cmp"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// Carry moves a file or an empty directory from another program's trash into the volume's, as if it
// had been deleted elsewhere and earlier. Unlike Unlink, it refuses what the trash cannot keep.
// Only the leader runs it, from level 3 on.
type Carry struct {
	Volume honeyant.VolumeID
	Within honeyant.Ino // Stale if Parent has left this directory: it was restored meanwhile
	Parent honeyant.Ino
	Name   string
	As     record.Deleted // its Path, At and Expires, and the parent and gates of its Origin
}

// Code implements Op.
func (*Carry) Code() Code { return CodeCarry }

func (*Carry) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *Carry) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Within)
	wire.Uint(c, &o.Parent)
	c.String(&o.Name, honeyant.MaxName+1)
	o.As.Fields(c)
}

func (o *Carry) eval(tx *Tx) (Reply, error) {
	const op = "meta.Carry"
	// Reading Within makes its holder flush a rename out of it.
	_, err := tx.configurable(op, o.Volume, o.Within)
	if err = cmp.Or(NeedLevel(tx.Level, feature.TrashOrigins), err); err != nil {
		return nil, err
	}
	dir, i, err := tx.named(op, o.Volume, o.Parent, o.Name)
	if err != nil {
		return nil, err
	}
	inside := false
	for up := range tx.ancestors(o.Volume, dir) {
		inside = inside || up.Attr.Ino == o.Within
	}
	switch _, _, fits := tx.xattrs(o.Volume).movable(i); {
	case !inside:
		return nil, honeyant.E(op, honeyant.Stale, o.Name, nil)
	case !fits, o.As.Origin == nil, i.Attr.Ino.InSnapshot(), !tx.load(record.TrashKey(o.Volume), new(record.Trash).Fields):
		return nil, honeyant.E(op, honeyant.Invalid, o.Name, errors.New("the trash cannot keep it"))
	case !i.Attr.IsDir():
		tx.policies(o.Volume).dropName(o.Parent, o.Name, i)
	case !tx.empty(o.Volume, i.Attr.Ino):
		return nil, honeyant.E(op, honeyant.NotEmpty, o.Name, nil)
	default:
		dir.Attr.Nlink--
	}
	from, was := tx.trash(o.Volume).origin(dir, i), o.As.Origin
	from.Parent, from.ParentUID, from.Gates, from.Carried = was.Parent, was.ParentUID, was.Gates, true
	tx.del(record.DentryKey(o.Volume, o.Parent, o.Name))
	tx.unlinked(o.Volume, i, &record.Deleted{Path: o.As.Path, At: o.As.At, Expires: o.As.Expires, Origin: from})
	tx.dirChanged(dir)
	tx.putInode(o.Volume, dir)
	return &Done{}, nil
}
