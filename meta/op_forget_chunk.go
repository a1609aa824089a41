package meta

import (
	"errors"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// ForgetChunk removes a dead chunk's record after its replicas were deleted. It returns Conflict if
// the chunk is alive, or has a replica that is not in Deleted.
type ForgetChunk struct {
	Volume  honeyant.VolumeID
	Chunk   honeyant.ChunkID
	Deleted []honeyant.Replica
}

// Code implements Op.
func (*ForgetChunk) Code() Code { return CodeForgetChunk }

func (*ForgetChunk) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *ForgetChunk) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Chunk(c, &o.Chunk)
	wire.Slice(c, &o.Deleted, 64, wire.Replica)
}

func (o *ForgetChunk) eval(tx *Tx) (Reply, error) {
	const op = "meta.ForgetChunk"
	k := record.ChunkKey(record.TabChunk, o.Volume, o.Chunk)
	var r record.Chunk
	if !tx.load(k, r.Fields) {
		return &Done{}, nil // already done
	}
	if r.Count > 0 || !tx.chunks(o.Volume).isDead(o.Chunk) {
		return nil, honeyant.E(op, honeyant.Conflict, o.Chunk.String(), errors.New("the chunk is alive"))
	}
	for _, i := range r.Replicas {
		if _, there := tx.storeOf(i.Store); there && !slices.Contains(o.Deleted, i.Replica) {
			return nil, honeyant.E(op, honeyant.Conflict, o.Chunk.String(), fmt.Errorf("%v holds a replica", i.Store))
		}
	}
	tx.del(k)
	tx.chunks(o.Volume).noteUse(o.Chunk, &r, &record.Chunk{})
	tx.del(record.ChunkKey(record.TabDead, o.Volume, o.Chunk))
	for _, i := range tx.chunks(o.Volume).intents(o.Chunk) {
		tx.del(record.IntentKey(o.Volume, o.Chunk, i.Store))
	}
	tx.counts(o.Volume, func(c *record.Counts) { c.Dead-- })
	return &Done{}, nil
}
