package meta

import (
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// Punch zeroes a byte range and frees its extents (FALLOC_FL_PUNCH_HOLE, FALLOC_FL_ZERO_RANGE). It
// never shrinks the file, and may extend it unless KeepSize is set. If the range has too many
// extents, it changes nothing and returns OutOfRange; use a smaller range. If an earlier cut is
// still being freed, it returns Conflict; try again.
type Punch struct {
	Volume   honeyant.VolumeID
	Ino      honeyant.Ino
	Offset   uint64
	Length   uint64
	KeepSize bool
	// KeepSetID leaves setuid and setgid alone, as for root. It counts from level 4 on.
	KeepSetID bool
}

// Code implements Op.
func (*Punch) Code() Code { return CodePunch }

func (*Punch) newReply() *AttrReply { return new(AttrReply) }

// Fields implements Op.
func (o *Punch) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Ino)
	wire.Uint(c, &o.Offset)
	wire.Uint(c, &o.Length)
	c.Bool(&o.KeepSize)
	if c.Since(feature.SetID) {
		c.Bool(&o.KeepSetID)
	}
}

func (o *Punch) eval(tx *Tx) (Reply, error) {
	const op = "meta.Punch"
	i, err := tx.file(op, o.Volume, o.Ino)
	if err != nil {
		return nil, err
	}
	end, err := rangeEnd(op, o.Ino, o.Offset, o.Length)
	if err != nil {
		return nil, err
	}
	if end >= i.Attr.Size {
		if o.Offset < i.Attr.Size {
			err = tx.cutTail(op, o.Volume, i, o.Offset)
		}
	} else {
		m := tx.fileMap(o.Volume, i)
		if err = m.cut(op, o.Offset, end, 2*cutDirectly); err == nil {
			err = m.close()
		}
	}
	if err != nil {
		return nil, err
	}
	if !o.KeepSize {
		i.Attr.Size = max(i.Attr.Size, end)
	}
	tx.killPriv(o.Volume, i, o.KeepSetID)
	tx.written(i)
	tx.putInode(o.Volume, i)
	return &AttrReply{Attr: i.Attr}, tx.bounded(op, i)
}

// rangeEnd validates a range of fallocate(2) and returns its end.
func rangeEnd(op string, ino honeyant.Ino, offset, length uint64) (uint64, error) {
	switch {
	case length == 0:
		return 0, honeyant.E(op, honeyant.Invalid, record.InoString(ino), fmt.Errorf("empty range"))
	case offset > honeyant.MaxFileSize || length > honeyant.MaxFileSize-offset:
		return 0, honeyant.E(op, honeyant.TooLarge, record.InoString(ino), nil)
	}
	return offset + length, nil
}
