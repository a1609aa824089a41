package meta

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// StatFS counts a volume's inodes and bytes.
type StatFS struct {
	Volume honeyant.VolumeID
}

// Code implements Op.
func (*StatFS) Code() Code { return CodeStatFS }

func (*StatFS) newReply() *StatFSReply { return new(StatFSReply) }

// Fields implements Op.
func (o *StatFS) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
}

func (o *StatFS) eval(tx *Tx) (Reply, error) {
	reply := tx.usageOf(o.Volume).record.StatFS
	return &reply, nil
}
