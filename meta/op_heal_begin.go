package meta

import (
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// HealBegin records the intent to create another replica of a chunk in Store (rule 12). It returns
// Conflict if the chunk is dead or unknown, if Store is not active, or if Store already has an
// intent or a replica of the chunk, even one that is being dropped. A far store may get
// a dead chunk, which a recovery point can still need.
type HealBegin struct {
	Volume honeyant.VolumeID
	Chunk  honeyant.ChunkID
	Store  honeyant.StoreID // the target
}

// Code implements Op.
func (*HealBegin) Code() Code { return CodeHealBegin }

func (*HealBegin) newReply() *HealReply { return new(HealReply) }

// Fields implements Op.
func (o *HealBegin) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Chunk(c, &o.Chunk)
	wire.Uint(c, &o.Store)
}

func (o *HealBegin) eval(tx *Tx) (Reply, error) {
	const op = "meta.HealBegin"
	conflict := func(why string) (Reply, error) {
		return nil, honeyant.E(op, honeyant.Conflict, o.Chunk.String(), errors.New(why))
	}
	var r record.Chunk
	if !tx.load(record.ChunkKey(record.TabChunk, o.Volume, o.Chunk), r.Fields) {
		return conflict("unknown chunk")
	}
	if r.Count == 0 && !tx.far().stores()(o.Store) {
		return conflict("the chunk is dead")
	}
	if s, ok := tx.storeOf(o.Store); !ok || s.State != honeyant.StoreActive {
		return conflict("the target takes no new chunks")
	}
	if r.Find(func(i record.ReplicaInfo) bool { return i.Store == o.Store }) >= 0 {
		return conflict("the target holds a replica")
	}
	k := record.IntentKey(o.Volume, o.Chunk, o.Store)
	if tx.has(k) {
		return conflict("a replica is being made there")
	}
	i := intentRecord{Intent: tx.next(record.CounterIntent)}
	tx.store(k, i.fields)
	return &HealReply{Intent: i.Intent, Chunk: tx.chunks(o.Volume).info(o.Chunk, &r)}, nil
}

// HealReply identifies the new intent and describes its chunk.
type HealReply struct {
	Intent uint64 // number of the intent
	Chunk  ChunkInfo
}

// Fields implements Reply.
func (r *HealReply) Fields(c *wire.Codec) {
	wire.Uint(c, &r.Intent)
	r.Chunk.Fields(c)
	if c.Since(feature.Buckets) {
		r.Chunk.lastFields(c)
	}
}

// ChunkInfo describes a chunk as the metadata records it.
type ChunkInfo struct {
	ID             honeyant.ChunkID
	Sum            honeyant.ChunkSum
	Count          uint64 // extents that refer to it
	PolicyAt       honeyant.Ino
	Policy         honeyant.Policy // looked up from PolicyAt, not stored
	Replicas       []record.ReplicaInfo
	record.Tiering // encoded at the end of each reply

	// Also holds the policies of other users that Policy does not cover. It is encoded at the end
	// of each reply.
	Also []honeyant.Policy
}

// lastFields encodes or decodes what later levels have added.
func (i *ChunkInfo) lastFields(c *wire.Codec) {
	i.Tiering.Fields(c)
	if c.Since(feature.Tags) {
		wire.Slice(c, &i.Also, 2*record.MaxTags, wire.Policy)
	}
}

// Fields encodes or decodes.
func (i *ChunkInfo) Fields(c *wire.Codec) {
	wire.Chunk(c, &i.ID)
	wire.Sum(c, &i.Sum)
	wire.Uint(c, &i.Count)
	wire.Uint(c, &i.PolicyAt)
	wire.Policy(c, &i.Policy)
	wire.Slice(c, &i.Replicas, 64, func(c *wire.Codec, r *record.ReplicaInfo) {
		wire.Replica(c, &r.Replica)
		c.Bool(&r.Dropping)
		c.Bool(&r.Bad)
	})
}

// GivenUp reports whether the chunk is lost and a person has accepted that.
func (i *ChunkInfo) GivenUp() bool { return len(i.Replicas) == 0 }
