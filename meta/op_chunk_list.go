package meta

import (
	"cmp"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// ListChunks lists a volume's chunks in ID order, including dead ones (Count 0).
type ListChunks struct {
	Volume honeyant.VolumeID
	After  honeyant.ChunkID
	Limit  uint32 // 0: 1024
	Short  bool   // only chunks marked as having too few copies
	Dead   bool   // only the dead ones
	Sparse bool   // only chunks that need a rewrite or a measurement
}

// Code implements Op.
func (*ListChunks) Code() Code { return CodeListChunks }

func (*ListChunks) newReply() *ChunksReply { return new(ChunksReply) }

// Fields implements Op.
func (o *ListChunks) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Chunk(c, &o.After)
	wire.Uint(c, &o.Limit)
	c.Bool(&o.Short)
	c.Bool(&o.Dead)
	if c.More() {
		c.Bool(&o.Sparse)
	}
}

func (o *ListChunks) eval(tx *Tx) (Reply, error) {
	table := byte(record.TabChunk)
	switch {
	case o.Dead:
		table = record.TabDead
	case o.Short:
		table = record.TabShort
	case o.Sparse:
		table = record.TabSparse
	}
	limit := min(uint64(o.Limit), maxListed)
	limit = cmp.Or(limit, 1024)
	r := &ChunksReply{EOF: true, Nodes: uint32(max(1, tx.count(record.CounterNodes)))}
	policies := map[honeyant.Ino]honeyant.Policy{}
	tx.chunks(o.Volume).each(table, o.After, func(id honeyant.ChunkID) bool {
		if uint64(len(r.Chunks)) == limit {
			r.EOF = false
			return false
		}
		r.Chunks = append(r.Chunks, ChunkInfo{ID: id})
		return true
	})
	for i := range r.Chunks {
		var rec record.Chunk
		info := &r.Chunks[i]
		if !tx.load(record.ChunkKey(record.TabChunk, o.Volume, info.ID), rec.Fields) {
			return nil, honeyant.E("meta.ListChunks", honeyant.Corrupt, info.ID.String(), errors.New("listed but without a record"))
		}
		var all []demand
		for _, at := range rec.Policies() {
			p, ok := policies[at]
			if !ok {
				p = tx.policies(o.Volume).at(at)
				policies[at] = p
			}
			all = append(all, demand{p, at})
		}
		*info = infoOf(info.ID, &rec, strictest(all))
		r.Unused += rec.Waste()
		if o.Sparse || o.Dead {
			r.Uses = append(r.Uses, ChunkUse{Use: rec.Use, Unused: rec.Unused, Waste: rec.Waste(), Rewritten: rec.Rewritten})
		}
	}
	return r, nil
}

// maxListed is the maximum number of chunks in one reply.
const maxListed = 8192

// ChunksReply is one page of chunks.
type ChunksReply struct {
	Chunks []ChunkInfo
	EOF    bool
	Nodes  uint32     // nodes not removed; limits the copies that a policy gets
	Unused uint64     // bytes of these chunks that no extent uses
	Uses   []ChunkUse // with Sparse or Dead: one for each chunk
}

// ChunkUse tells how much of a chunk is used.
type ChunkUse struct {
	Use    record.Use
	Unused int64  // as in its record; it changes with the extents
	Waste  uint64 // bytes that no extent covers, as far as that is known

	Rewritten bool // see record.Chunk
}

// Fields implements Reply.
func (r *ChunksReply) Fields(c *wire.Codec) {
	c.Bool(&r.EOF)
	wire.Slice(c, &r.Chunks, 1<<16, func(c *wire.Codec, i *ChunkInfo) { i.Fields(c) })
	wire.Uint(c, &r.Nodes)
	if c.More() {
		wire.Uint(c, &r.Unused)
	}
	if c.Since(feature.Buckets) {
		wire.Extend(c, r.Chunks, func(c *wire.Codec, i *ChunkInfo) { i.lastFields(c) })
	}
	if c.Since(feature.Uses) {
		wire.Slice(c, &r.Uses, maxListed, func(c *wire.Codec, u *ChunkUse) {
			wire.Uint(c, &u.Use)
			wire.Int(c, &u.Unused)
			wire.Uint(c, &u.Waste)
			c.Bool(&u.Rewritten)
		})
	}
}
