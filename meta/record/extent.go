package record

import (
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// Extent is the stored form of an extent. Its key holds the data ID and the offset.
type Extent struct {
	Length      uint32
	Version     uint64 // Attr.Version of the inode at the commit
	Chunk       honeyant.ChunkID
	ChunkOffset uint32
	Inline      []byte // if set, Chunk is zero
	Tags        Tags   // the policies of its file; empty: the chunk's PolicyAt

	rest string // see wire.Codec.Keep
}

// Fields encodes or decodes.
func (e *Extent) Fields(c *wire.Codec) {
	wire.Uint(c, &e.Length)
	wire.Uint(c, &e.Version)
	wire.Chunk(c, &e.Chunk)
	wire.Uint(c, &e.ChunkOffset)
	c.Bytes(&e.Inline, honeyant.InlineLimit)
	e.Tags.last(c, e.rest)
	c.Keep(&e.rest)
}

// PlacedExtent is an Extent with its offset in the file.
type PlacedExtent struct {
	Offset uint64
	Extent
}

// End returns the offset after the last byte.
func (p *PlacedExtent) End() uint64 { return p.Offset + uint64(p.Length) }

// Visible trims p to the part that the inode's pending cut does not hide, and reports whether
// anything is left.
func (i *Inode) Visible(p *PlacedExtent) bool {
	if i.FloorVersion == 0 || p.Version > i.FloorVersion || p.End() <= i.FloorOffset {
		return true
	}
	if p.Offset >= i.FloorOffset {
		return false
	}
	p.Trim(p.Offset, i.FloorOffset)
	return true
}

// Trim clips p to [from, to), which must overlap it.
func (p *PlacedExtent) Trim(from, to uint64) {
	from, to = max(from, p.Offset), min(to, p.End())
	skip := from - p.Offset
	if p.Inline != nil {
		p.Inline = p.Inline[skip : to-p.Offset]
	} else {
		p.ChunkOffset += uint32(skip)
	}
	p.Offset, p.Length = from, uint32(to-from)
}

// Continues reports whether q, which must begin where p ends, can be merged with p.
func (p *PlacedExtent) Continues(q *PlacedExtent) bool {
	if p.Inline != nil || q.Inline != nil {
		return p.Inline != nil && q.Inline != nil
	}
	return p.Chunk == q.Chunk && p.ChunkOffset+p.Length == q.ChunkOffset
}

// Same reports whether two extents map the same range to the same bytes.
func (p *PlacedExtent) Same(q *PlacedExtent) bool {
	return p.Offset == q.Offset && p.Length == q.Length && p.Chunk == q.Chunk && p.ChunkOffset == q.ChunkOffset && slices.Equal(p.Inline, q.Inline)
}

// Queued describes data to be freed: the extents of a data ID, from offset From on, whose version
// is at most Version. If Ino is set, this is that inode's pending cut, and its floor is cleared
// when all are freed.
type Queued struct {
	Ino     honeyant.Ino
	From    uint64
	Version uint64

	rest string // see wire.Codec.Keep
}

// Fields encodes or decodes.
func (q *Queued) Fields(c *wire.Codec) {
	wire.Uint(c, &q.Ino)
	wire.Uint(c, &q.From)
	wire.Uint(c, &q.Version)
	c.Keep(&q.rest)
}
