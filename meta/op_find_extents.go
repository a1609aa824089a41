package meta

import (
	"cmp"
	"encoding/binary"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// FindExtents scans part of the volume's extents, in order of data ID and offset, and returns those
// that refer to one of Chunks. For a single chunk that lists its extents, it reads only that list.
type FindExtents struct {
	Volume honeyant.VolumeID
	From   record.DataID // with Offset, the position at which the scan starts
	Offset uint64
	Limit  uint32 // extents to examine; 0: 8192
	Chunks []honeyant.ChunkID
}

// Limits of one FindExtents: the chunks that it looks for, and the extents that it examines.
const (
	maxFindChunks = 1024
	maxFindSeen   = 8192
)

// Code implements Op.
func (*FindExtents) Code() Code { return CodeFindExtents }

func (*FindExtents) newReply() *FoundReply { return new(FoundReply) }

// Fields implements Op.
func (o *FindExtents) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.From)
	wire.Uint(c, &o.Offset)
	wire.Uint(c, &o.Limit)
	wire.Slice(c, &o.Chunks, maxFindChunks, wire.Chunk)
}

func (o *FindExtents) eval(tx *Tx) (Reply, error) {
	wanted := make(map[honeyant.ChunkID]bool, len(o.Chunks))
	for _, id := range o.Chunks {
		wanted[id] = true
	}
	left := min(o.Limit, maxFindSeen)
	left = cmp.Or(left, maxFindSeen)
	r := &FoundReply{EOF: true}
	var c record.Chunk
	if len(o.Chunks) == 1 && indexed(tx) && (!tx.load(record.ChunkKey(record.TabChunk, o.Volume, o.Chunks[0]), c.Fields) || c.Use != record.UseUnlisted) {
		eachUse(tx, o.Volume, PlacedExtent{Chunk: o.Chunks[0], Data: o.From, Offset: o.Offset}, func(e PlacedExtent) bool {
			if r.EOF = uint32(len(r.Found)) < left; r.EOF {
				r.Found = append(r.Found, e)
			} else {
				r.Next, r.Offset = e.Data, e.Offset
			}
			return r.EOF
		})
		return r, tx.err
	}
	lower, upper := record.ExtentKey(o.Volume, o.From, o.Offset), kv.PrefixEnd(record.VolumeKey(record.TabExtent, o.Volume, 0))
	err := tx.reader().Scan(lower, upper, func(k, value []byte) bool {
		data, offset := record.DataID(binary.BigEndian.Uint64(k[5:])), binary.BigEndian.Uint64(k[13:])
		if left == 0 {
			r.EOF, r.Next, r.Offset = false, data, offset
			return false
		}
		left--
		var e record.Extent
		if err := wire.Unmarshal(value, e.Fields); err != nil {
			tx.fail(honeyant.E("meta.FindExtents", honeyant.Corrupt, record.KeyString(k), err))
			return false
		}
		if e.Inline == nil && wanted[e.Chunk] {
			r.Found = append(r.Found, PlacedExtent{Data: data, Offset: offset, Length: e.Length, Chunk: e.Chunk, ChunkOffset: e.ChunkOffset})
		}
		return true
	})
	return r, cmp.Or(err, tx.err)
}

// PlacedExtent is an extent with its data ID and offset. Data IDs are never reused, so it
// identifies immutable bytes. If a different extent is found at that position, the file no longer
// has them.
type PlacedExtent struct {
	Data        record.DataID
	Offset      uint64 // in the file
	Length      uint32
	Chunk       honeyant.ChunkID
	ChunkOffset uint32
}

func (e *PlacedExtent) fields(c *wire.Codec) {
	wire.Uint(c, &e.Data)
	wire.Uint(c, &e.Offset)
	wire.Uint(c, &e.Length)
	wire.Chunk(c, &e.Chunk)
	wire.Uint(c, &e.ChunkOffset)
}

// FoundReply holds the matching extents, and the position at which the next scan starts.
type FoundReply struct {
	Found  []PlacedExtent
	Next   record.DataID
	Offset uint64
	EOF    bool
}

// Fields implements Reply.
func (r *FoundReply) Fields(c *wire.Codec) {
	wire.Slice(c, &r.Found, maxFindSeen, func(c *wire.Codec, e *PlacedExtent) { e.fields(c) })
	wire.Uint(c, &r.Next)
	wire.Uint(c, &r.Offset)
	c.Bool(&r.EOF)
}
