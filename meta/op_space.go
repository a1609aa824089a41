package meta

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// GetSpace tells what the bytes of a volume's chunks are needed for. It reads one record. Before
// level 4, and until IndexExtents has come to them, chunks count as wholly needed by files.
type GetSpace struct {
	Volume honeyant.VolumeID
}

// Code implements Op.
func (*GetSpace) Code() Code { return CodeGetSpace }

func (*GetSpace) newReply() *SpaceReply { return new(SpaceReply) }

// Fields implements Op.
func (o *GetSpace) Fields(c *wire.Codec) { wire.Uint(c, &o.Volume) }

func (o *GetSpace) eval(tx *Tx) (Reply, error) {
	u := &tx.usageOf(o.Volume).record
	return &SpaceReply{Chunks: u.StatFS.ChunkBytes, Space: u.Space}, nil
}

// SpaceReply holds the bytes of all live chunks, one copy of each, and those that no file
// needs.
type SpaceReply struct {
	Chunks uint64
	record.Space
}

// Fields implements Reply.
func (r *SpaceReply) Fields(c *wire.Codec) {
	wire.Uint(c, &r.Chunks)
	r.Space.Fields(c)
}
