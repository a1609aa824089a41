package meta

import (
	"cmp"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// SweepChunks updates one range of chunks, in ID order, after nodes, stores or policies have
// changed. It removes the replicas and intents of removed stores, and updates the marks of chunks
// with too few copies. A live chunk that has no other replicas keeps them, as a record of where its
// data was.
type SweepChunks struct {
	Volume honeyant.VolumeID
	After  honeyant.ChunkID
	Limit  uint32 // chunks to examine; 0: 1024
}

// Code implements Op.
func (*SweepChunks) Code() Code { return CodeSweepChunks }

func (*SweepChunks) newReply() *SweepReply { return new(SweepReply) }

// Fields implements Op.
func (o *SweepChunks) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Chunk(c, &o.After)
	wire.Uint(c, &o.Limit)
}

// maxSwept bounds the chunks of one SweepChunks. Each may change three keys.
const maxSwept = MaxTouched / 4

func (o *SweepChunks) eval(tx *Tx) (Reply, error) {
	limit := min(int(o.Limit), maxSwept)
	limit = cmp.Or(limit, maxSwept)
	r := &SweepReply{EOF: true}
	var ids []honeyant.ChunkID
	tx.chunks(o.Volume).each(record.TabChunk, o.After, func(id honeyant.ChunkID) bool {
		if len(ids) == limit {
			r.EOF = false
			return false
		}
		ids = append(ids, id)
		return true
	})
	gone := func(i record.ReplicaInfo) bool {
		_, there := tx.storeOf(i.Store)
		return !there
	}
	for _, id := range ids {
		k := record.ChunkKey(record.TabChunk, o.Volume, id)
		var rec record.Chunk
		if !tx.load(k, rec.Fields) {
			break
		}
		before := len(rec.Replicas)
		if left := slices.DeleteFunc(slices.Clone(rec.Replicas), gone); len(left) < before && (len(left) > 0 || rec.Count == 0) {
			rec.Replicas = left
			tx.store(k, rec.Fields)
			r.Removed += uint32(before - len(left))
		}
		if rec.Count > 0 {
			tx.chunks(o.Volume).judgeShort(id, &rec)
		}
		r.Last = id
	}
	r.Seen = uint32(len(ids))
	o.intents(tx, ids, r.EOF)
	return r, tx.err
}

// intents deletes the intents for removed stores in the swept range.
func (o *SweepChunks) intents(tx *Tx, ids []honeyant.ChunkID, eof bool) {
	upper := kv.PrefixEnd(record.VolumeKey(record.TabIntent, o.Volume, 0))
	if !eof {
		upper = kv.PrefixEnd(record.ChunkKey(record.TabIntent, o.Volume, ids[len(ids)-1]))
	}
	var over []Intent
	tx.scanIntents(record.ChunkKey(record.TabIntent, o.Volume, o.After), upper, func(i Intent) bool {
		if _, there := tx.storeOf(i.Store); !there {
			over = append(over, i)
		}
		return len(over) < maxSwept
	})
	for _, i := range over {
		tx.del(record.IntentKey(o.Volume, i.Chunk, i.Store))
	}
}

// SweepReply reports the progress of a sweep.
type SweepReply struct {
	Last    honeyant.ChunkID // pass as After in the next call
	EOF     bool
	Seen    uint32 // chunks examined
	Removed uint32 // replicas removed
}

// Fields implements Reply.
func (r *SweepReply) Fields(c *wire.Codec) {
	wire.Chunk(c, &r.Last)
	c.Bool(&r.EOF)
	wire.Uint(c, &r.Seen)
	wire.Uint(c, &r.Removed)
}
