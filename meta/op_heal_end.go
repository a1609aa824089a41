package meta

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// HealEnd records the replica that a heal created. It returns Stale if the chunk is dead or the
// intent is no longer current; the copy is then reclaimed like any unknown one. Generation 0
// cancels the intent. With the intent Found, it records a copy that the store had already.
type HealEnd struct {
	Volume     honeyant.VolumeID
	Chunk      honeyant.ChunkID
	Store      honeyant.StoreID
	Intent     uint64
	Generation honeyant.Generation
	Sum        honeyant.ChunkSum // read back at the target; must equal the committed one
	// Replaces, with the intent Found, is a sound copy in the store that gives way to this one.
	Replaces honeyant.Generation
}

// Found stands for the intent of a copy that was made after the state which a restore brought back.
// The copy takes the place of a damaged or dropped one in its store. Conflict: the store has a
// sound copy, or is getting one.
const Found = math.MaxUint64

// Code implements Op.
func (*HealEnd) Code() Code { return CodeHealEnd }

func (*HealEnd) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *HealEnd) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Chunk(c, &o.Chunk)
	wire.Uint(c, &o.Store)
	wire.Uint(c, &o.Intent)
	wire.Uint(c, &o.Generation)
	wire.Sum(c, &o.Sum)
	if c.Since(feature.BucketPacks) {
		wire.Uint(c, &o.Replaces)
	}
}

func (o *HealEnd) eval(tx *Tx) (Reply, error) {
	const op = "meta.HealEnd"
	ck, ik := record.ChunkKey(record.TabChunk, o.Volume, o.Chunk), record.IntentKey(o.Volume, o.Chunk, o.Store)
	made := honeyant.Replica{Store: o.Store, Generation: o.Generation}
	var r record.Chunk
	known := tx.load(ck, r.Fields)
	var i intentRecord
	intended := tx.load(ik, i.fields)
	if o.Intent == Found && o.Generation != 0 {
		r.Replicas = slices.DeleteFunc(r.Replicas, func(i record.ReplicaInfo) bool {
			return i.Store == o.Store && i.Replica != made && (!sound(i) || i.Generation == o.Replaces)
		})
		if intended || r.Find(func(i record.ReplicaInfo) bool { return i.Store == o.Store }) >= 0 {
			return nil, honeyant.E(op, honeyant.Conflict, o.Chunk.String(), errors.New("the store has a copy, or is getting one"))
		}
	} else if !intended || i.Intent != o.Intent {
		if tx.err == nil && (o.Generation == 0 || known && r.Count > 0 && r.Find(func(i record.ReplicaInfo) bool { return i.Replica == made && !i.Dropping }) >= 0) {
			return &Done{}, nil // already done
		}
		return nil, honeyant.E(op, honeyant.Stale, o.Chunk.String(), errors.New("the intent is not current"))
	}
	if o.Generation == 0 {
		tx.del(ik)
		return &Done{}, nil
	}
	if !known || r.Count == 0 && !tx.far().stores()(o.Store) {
		return nil, honeyant.E(op, honeyant.Stale, o.Chunk.String(), errors.New("the chunk is not alive"))
	}
	if o.Sum != r.Sum {
		return nil, honeyant.E(op, honeyant.Corrupt, o.Chunk.String(), fmt.Errorf("the copy has sum %v, not %v", o.Sum, r.Sum))
	}
	if _, ok := tx.storeOf(o.Store); !ok {
		return nil, honeyant.E(op, honeyant.Stale, o.Store.String(), errors.New("the store is removed"))
	}
	tx.del(ik)
	r.Replicas = append(r.Replicas, record.ReplicaInfo{Replica: made})
	tx.store(ck, r.Fields)
	if r.Count > 0 {
		tx.chunks(o.Volume).judgeShort(o.Chunk, &r)
	}
	return &Done{}, nil
}
