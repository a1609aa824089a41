package meta

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// Counts returns a volume's counters of chunks, orphans and queued data.
type Counts struct {
	Volume honeyant.VolumeID
}

// Code implements Op.
func (*Counts) Code() Code { return CodeCounts }

func (*Counts) newReply() *record.Counts { return new(record.Counts) }

// Fields implements Op.
func (o *Counts) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
}

func (o *Counts) eval(tx *Tx) (Reply, error) {
	usage := tx.usageOf(o.Volume).record
	reply := usage.Counts
	reply.Chunks = usage.StatFS.Chunks
	return &reply, nil
}
