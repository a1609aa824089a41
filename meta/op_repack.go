package meta

import (
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// Repack moves extents from sparse chunks to a new chunk, which the stores already hold and which
// has the same bytes (rule 13). Only the leader runs it. Each extent is switched by
// compare-and-swap. It is skipped if it no longer matches its Move, because its file was written,
// truncated, deleted or given another policy.
//
// The files' contents and versions do not change, so no lease is recalled. A cached extent stays
// valid until the old chunk is deleted, and readers then fetch it again (rule 25).
//
// An old chunk dies when its last extent has moved. If no extent could be moved, the new chunk is
// dead at once.
type Repack struct {
	Volume   honeyant.VolumeID
	Chunk    honeyant.ChunkRef // the new one
	PolicyAt honeyant.Ino      // must equal that of the old chunks
	Moves    []Move            // at most MaxMoves
}

// Move is an extent as FindExtents returned it, and the offset of its bytes in the new chunk.
type Move struct {
	PlacedExtent
	To uint32
}

// MaxMoves bounds the extents of one Repack. Each changes its own key, and perhaps that of its old
// chunk.
const MaxMoves = 1024

// Code implements Op.
func (*Repack) Code() Code { return CodeRepack }

func (*Repack) newReply() *RepackReply { return new(RepackReply) }

// Fields implements Op.
func (o *Repack) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.ChunkRef(c, &o.Chunk)
	wire.Uint(c, &o.PolicyAt)
	wire.Slice(c, &o.Moves, MaxMoves, func(c *wire.Codec, m *Move) {
		m.fields(c)
		wire.Uint(c, &m.To)
	})
}

func (o *Repack) eval(tx *Tx) (Reply, error) {
	const op = "meta.Repack"
	if len(o.Moves) > MaxMoves {
		return nil, honeyant.E(op, honeyant.TooLarge, o.Chunk.ID.String(), fmt.Errorf("%d extents", len(o.Moves)))
	}
	if err := tx.chunks(o.Volume).add(o.Chunk, o.PolicyAt); err != nil {
		return nil, err
	}
	// Repacking is not urgent, so require all copies: moving data must not reduce its redundancy.
	var copies []record.ReplicaInfo
	for _, r := range o.Chunk.Replicas {
		copies = append(copies, record.ReplicaInfo{Replica: r})
	}
	have := tx.spread(copies, sound)
	if want := tx.wants(tx.policies(o.Volume).at(o.PolicyAt), have); have < want {
		return nil, honeyant.E(op, honeyant.Conflict, o.Chunk.ID.String(), fmt.Errorf("on %d nodes, needs %d", have, want))
	}
	r := &RepackReply{}
	moved := map[honeyant.ChunkID]chunkUse{}
	var order []honeyant.ChunkID // keys of moved, so that batches are deterministic
	for n := range o.Moves {
		m := &o.Moves[n]
		if m.Chunk == o.Chunk.ID || uint64(m.To)+uint64(m.Length) > uint64(o.Chunk.Sum.Length) {
			return nil, honeyant.E(op, honeyant.Invalid, o.Chunk.ID.String(), fmt.Errorf("%d bytes at %d of a chunk of %d", m.Length, m.To, o.Chunk.Sum.Length))
		}
		use, seen := moved[m.Chunk]
		if !seen {
			if !tx.policies(o.Volume).same(m.Chunk, o.PolicyAt) {
				continue
			}
			order = append(order, m.Chunk)
		}
		to := moved[o.Chunk.ID]
		if !o.swap(tx, m, &use, &to) {
			moved[m.Chunk] = use
			continue
		}
		r.Moved++
		use.extents--
		use.bytes -= int64(m.Length)
		moved[m.Chunk] = use
		to.extents++
		to.bytes += int64(m.Length)
		moved[o.Chunk.ID] = to
	}
	for _, id := range append(order, o.Chunk.ID) {
		if err := tx.chunks(o.Volume).addRefs(id, moved[id]); err != nil {
			return nil, err
		}
	}
	return r, tx.err
}

// same reports whether a chunk is alive and still has the given PolicyAt.
func (x policyTable) same(id honeyant.ChunkID, policyAt honeyant.Ino) bool {
	var r record.Chunk
	if !x.tx.load(record.ChunkKey(record.TabChunk, x.v, id), r.Fields) || r.Count == 0 {
		return false
	}
	list := x.resolve(r.Policies())
	return len(list) == 1 && list[0].at == policyAt
}

// swap points an extent at the new chunk if it still matches m. The extent keeps its version, which
// decides whether a pending cut hides it. It also keeps its policies: their tags move from the old
// chunk's use to the new one's.
func (o *Repack) swap(tx *Tx, m *Move, from, to *chunkUse) bool {
	k := record.ExtentKey(o.Volume, m.Data, m.Offset)
	var e record.Extent
	if !tx.load(k, e.Fields) || e.Inline != nil || e.Chunk != m.Chunk || e.ChunkOffset != m.ChunkOffset || e.Length != m.Length {
		return false
	}
	var old, fresh record.Chunk
	tx.load(record.ChunkKey(record.TabChunk, o.Volume, m.Chunk), old.Fields)
	tx.load(record.ChunkKey(record.TabChunk, o.Volume, o.Chunk.ID), fresh.Fields)
	from.tag(e.Tags, -1)
	e.Tags = fresh.Tags.Plus(to.tags, 1).For(e.Tags.Or(old.PolicyAt), fresh.PolicyAt)
	to.tag(e.Tags, 1)
	to.shared = to.shared || old.Use != record.UsePlain
	unlistExtent(tx, o.Volume, m.Data, &record.PlacedExtent{Offset: m.Offset, Extent: e})
	e.Chunk, e.ChunkOffset = o.Chunk.ID, m.To
	listExtent(tx, o.Volume, m.Data, &record.PlacedExtent{Offset: m.Offset, Extent: e})
	// Bypass put: the bytes are the same, so snapshots need no copy of the old extent.
	tx.change(kv.Change{Key: k, Value: tx.encode(e.Fields)})
	return true
}

// RepackReply reports how many extents were moved.
type RepackReply struct {
	Moved uint32 // extents
}

// Fields implements Reply.
func (r *RepackReply) Fields(c *wire.Codec) { wire.Uint(c, &r.Moved) }
