package meta

import (
	"errors"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// DropBegin marks a surplus or bad replica for deletion (rule 12). It returns Conflict if another
// replica of the chunk is being dropped, or if too few copies would remain for the policy. Only
// copies that are in Verified and on reachable stores count.
type DropBegin struct {
	Volume   honeyant.VolumeID
	Chunk    honeyant.ChunkID
	Replica  honeyant.Replica
	Verified []honeyant.Replica // read back with their checksums after this drop was planned
}

// Code implements Op.
func (*DropBegin) Code() Code { return CodeDropBegin }

func (*DropBegin) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *DropBegin) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Chunk(c, &o.Chunk)
	wire.Replica(c, &o.Replica)
	wire.Slice(c, &o.Verified, 64, wire.Replica)
}

func (o *DropBegin) eval(tx *Tx) (Reply, error) {
	const op = "meta.DropBegin"
	k := record.ChunkKey(record.TabChunk, o.Volume, o.Chunk)
	var r record.Chunk
	if !tx.load(k, r.Fields) {
		return nil, honeyant.E(op, honeyant.NotExist, o.Chunk.String(), tx.err)
	}
	conflict := func(format string, args ...any) (Reply, error) {
		return nil, honeyant.E(op, honeyant.Conflict, o.Chunk.String(), fmt.Errorf(format, args...))
	}
	at := r.Find(func(i record.ReplicaInfo) bool { return i.Replica == o.Replica })
	switch {
	case at < 0:
		return nil, honeyant.E(op, honeyant.NotExist, o.Replica.Store.String(), errors.New("no such replica"))
	case r.Replicas[at].Dropping:
		return &Done{}, nil
	case r.Count == 0:
		return conflict("the chunk is dead: it is reclaimed as a whole")
	case r.Find(func(i record.ReplicaInfo) bool { return i.Dropping }) >= 0:
		return conflict("another replica is being dropped")
	}
	remain := tx.spread(r.Replicas, func(i record.ReplicaInfo) bool {
		return i.Replica != o.Replica && sound(i) && slices.Contains(o.Verified, i.Replica) && tx.up(i.Store)
	})
	need := tx.chunks(o.Volume).wants(&r, remain)
	if r.Replicas[at].Bad {
		// A damaged copy may block its own replacement. If no other node could take a copy, accept
		// fewer good ones, but at least one.
		homes := 0
		for _, d := range tx.policies(o.Volume).resolve(r.Policies()) {
			homes = max(homes, tx.homes(r.Apply(d.Policy), r.Replicas))
		}
		need = max(1, min(need, homes))
	} else if tx.Level >= feature.Tags && tx.policies(o.Volume).retagging() {
		return conflict("policies are still being applied to their files, which may need this copy")
	}
	if remain < need {
		return conflict("%d verified copies on stores that are up would remain, needs %d", remain, need)
	}
	r.Replicas[at].Dropping = true
	tx.store(k, r.Fields)
	tx.chunks(o.Volume).judgeShort(o.Chunk, &r)
	return &Done{}, nil
}
