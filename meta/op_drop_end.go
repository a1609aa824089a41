package meta

import (
	"errors"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// DropEnd removes a replica from a chunk's record, once its store has durably deleted it or has
// been removed (rule 5). From level 3 on, a dead chunk needs no DropBegin.
type DropEnd struct {
	Volume  honeyant.VolumeID
	Chunk   honeyant.ChunkID
	Replica honeyant.Replica
}

// Code implements Op.
func (*DropEnd) Code() Code { return CodeDropEnd }

func (*DropEnd) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *DropEnd) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Chunk(c, &o.Chunk)
	wire.Replica(c, &o.Replica)
}

func (o *DropEnd) eval(tx *Tx) (Reply, error) {
	k := record.ChunkKey(record.TabChunk, o.Volume, o.Chunk)
	var r record.Chunk
	if !tx.load(k, r.Fields) {
		return &Done{}, nil // the whole chunk is already gone
	}
	at := r.Find(func(i record.ReplicaInfo) bool { return i.Replica == o.Replica })
	if at < 0 {
		return &Done{}, nil // already done
	}
	dead := r.Count == 0 && tx.Level >= feature.Tags
	if _, there := tx.storeOf(o.Replica.Store); there && !r.Replicas[at].Dropping && !dead {
		return nil, honeyant.E("meta.DropEnd", honeyant.Conflict, o.Chunk.String(), errors.New("no drop was begun"))
	}
	r.Replicas = slices.Delete(r.Replicas, at, at+1)
	tx.store(k, r.Fields)
	if r.Count > 0 {
		tx.chunks(o.Volume).judgeShort(o.Chunk, &r)
	}
	return &Done{}, nil
}
