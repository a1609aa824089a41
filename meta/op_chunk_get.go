package meta

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// GetChunk returns one chunk's record, or NotExist.
type GetChunk struct {
	Volume honeyant.VolumeID
	Chunk  honeyant.ChunkID
}

// Code implements Op.
func (*GetChunk) Code() Code { return CodeGetChunk }

func (*GetChunk) newReply() *ChunkReply { return new(ChunkReply) }

// Fields implements Op.
func (o *GetChunk) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Chunk(c, &o.Chunk)
}

func (o *GetChunk) eval(tx *Tx) (Reply, error) {
	var r record.Chunk
	if !tx.load(record.ChunkKey(record.TabChunk, o.Volume, o.Chunk), r.Fields) {
		return nil, honeyant.E("meta.GetChunk", honeyant.NotExist, o.Chunk.String(), tx.err)
	}
	return &ChunkReply{
		Chunk: tx.chunks(o.Volume).info(o.Chunk, &r), Dead: tx.chunks(o.Volume).isDead(o.Chunk), Intents: tx.chunks(o.Volume).intents(o.Chunk),
	}, nil
}

// ChunkReply describes one chunk.
type ChunkReply struct {
	Chunk   ChunkInfo
	Dead    bool
	Intents []Intent // replicas being made
}

// Fields implements Reply.
func (r *ChunkReply) Fields(c *wire.Codec) {
	r.Chunk.Fields(c)
	c.Bool(&r.Dead)
	wire.Slice(c, &r.Intents, 1<<10, func(c *wire.Codec, i *Intent) { i.Fields(c) })
	if c.Since(feature.Buckets) {
		r.Chunk.lastFields(c)
	}
}
