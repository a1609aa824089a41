package extents

import (
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// Stretch is a part of a chunk that is loaded ahead.
type Stretch struct {
	Ref      honeyant.ChunkRef
	From, To int // offsets in the chunk
}

// Stretches lists the parts of chunks that hold the small files of a page, in the order of the
// files. It merges nearby parts of one chunk, and stops after about most bytes of files.
func Stretches(r *meta.ReadDirReply, most int64) (all []Stretch) {
	at := map[honeyant.ChunkID][]int{}
	for i := range r.Entries {
		e := &r.Entries[i]
		if e.Attr.Size > meta.SmallFile {
			continue
		}
		for j := range e.Extents {
			x := &e.Extents[j]
			k := slices.IndexFunc(e.Chunks, func(c honeyant.ChunkRef) bool { return c.ID == x.Chunk })
			if x.Inline != nil || k < 0 {
				continue
			}
			next := Stretch{Ref: e.Chunks[k], From: int(x.ChunkOffset), To: int(x.ChunkOffset + x.Length)}
			parts := at[x.Chunk]
			if n := slices.IndexFunc(parts, func(n int) bool { return all[n].near(next) }); n >= 0 {
				part := &all[parts[n]]
				part.From, part.To = min(part.From, next.From), max(part.To, next.To)
				continue
			}
			at[x.Chunk] = append(parts, len(all))
			all = append(all, next)
		}
		if len(all) > 0 {
			if most -= int64(e.Attr.Size); most < 0 {
				break
			}
		}
	}
	return all
}

// Start lists the parts of chunks that hold the first n bytes of a file.
func Start(f *meta.ExtentsReply, n int) (all []Stretch) {
	for i := range f.Extents {
		x := &f.Extents[i]
		k := slices.IndexFunc(f.Chunks, func(c honeyant.ChunkRef) bool { return c.ID == x.Chunk })
		if x.Inline == nil && k >= 0 && x.Offset < uint64(n) {
			all = append(all, Stretch{Ref: f.Chunks[k], From: int(x.ChunkOffset), To: int(x.ChunkOffset) + min(int(x.Length), n-int(x.Offset))})
		}
	}
	return all
}

// near reports whether loading the gap between two parts is cheaper than a second request.
func (p Stretch) near(o Stretch) bool {
	return o.From <= p.To+honeyant.FrameSize && p.From <= o.To+honeyant.FrameSize
}
