package meta

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// Allocate extends a file to Offset+Length unless KeepSize is set (posix_fallocate). It reserves no
// space: a later write may still fail with ENOSPC (doc/reference/posix.md).
type Allocate struct {
	Volume   honeyant.VolumeID
	Ino      honeyant.Ino
	Offset   uint64
	Length   uint64
	KeepSize bool
	// KeepSetID leaves setuid and setgid alone, as for root. It counts from level 4 on.
	KeepSetID bool
}

// Code implements Op.
func (*Allocate) Code() Code { return CodeAllocate }

func (*Allocate) newReply() *AttrReply { return new(AttrReply) }

// Fields implements Op.
func (o *Allocate) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Ino)
	wire.Uint(c, &o.Offset)
	wire.Uint(c, &o.Length)
	c.Bool(&o.KeepSize)
	if c.Since(feature.SetID) {
		c.Bool(&o.KeepSetID)
	}
}

func (o *Allocate) eval(tx *Tx) (Reply, error) {
	const op = "meta.Allocate"
	i, err := tx.file(op, o.Volume, o.Ino)
	if err != nil {
		return nil, err
	}
	end, err := rangeEnd(op, o.Ino, o.Offset, o.Length)
	if err != nil {
		return nil, err
	}
	tx.killPriv(o.Volume, i, o.KeepSetID)
	if !o.KeepSize {
		i.Attr.Size = max(i.Attr.Size, end)
	}
	tx.written(i) // also if the size stays, as on ext4
	tx.putInode(o.Volume, i)
	return &AttrReply{Attr: i.Attr}, nil
}
