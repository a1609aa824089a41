package meta

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// StatFS counts a volume's inodes and bytes.
type StatFS struct {
	Volume honeyant.VolumeID
}

// Code implements Op.
func (*StatFS) Code() Code { return CodeStatFS }

func (*StatFS) newReply() *record.StatFS { return new(record.StatFS) }

// Fields implements Op.
func (o *StatFS) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
}

func (o *StatFS) eval(tx *Tx) (Reply, error) {
	reply := tx.usageOf(o.Volume).record.StatFS
	return &reply, nil
}
