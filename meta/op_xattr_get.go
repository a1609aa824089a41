package meta

import (
	"cmp"
	"strconv"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// GetXattr returns one extended attribute, or NoAttr. For record.XattrGrown and record.XattrFirst
// it returns a number, which must not be cached.
type GetXattr struct {
	Volume honeyant.VolumeID
	Ino    honeyant.Ino
	Name   string
}

// Code implements Op.
func (*GetXattr) Code() Code { return CodeGetXattr }

func (*GetXattr) newReply() *XattrReply { return new(XattrReply) }

// Fields implements Op.
func (o *GetXattr) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Ino)
	c.String(&o.Name, honeyant.MaxName+1)
}

func (o *GetXattr) eval(tx *Tx) (Reply, error) {
	const op = "meta.GetXattr"
	if err := CheckXattrName(op, o.Name); err != nil {
		return nil, err
	}
	i, err := tx.inode(op, o.Volume, o.Ino)
	if err != nil {
		return nil, err
	}
	if o.Name == record.XattrGrown {
		return &XattrReply{Value: strconv.AppendUint(nil, grownSince(i), 10)}, nil
	}
	if o.Name == record.XattrFirst {
		return &XattrReply{Value: strconv.AppendUint(nil, uint64(cmp.Or(i.FirstIno, o.Ino)), 10)}, nil
	}
	if i.Marks&record.MarkXattr != 0 {
		if value, ok := tx.get(record.XattrKey(o.Volume, o.Ino, o.Name)); ok {
			return &XattrReply{Value: value}, nil
		}
	}
	return nil, honeyant.E(op, honeyant.NoAttr, o.Name, tx.err)
}

// XattrReply holds an extended attribute's value.
type XattrReply struct {
	Value []byte
}

// Fields implements Reply.
func (r *XattrReply) Fields(c *wire.Codec) {
	c.Bytes(&r.Value, honeyant.MaxXattr)
}
