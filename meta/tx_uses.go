package meta

import (
	"encoding/binary"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// From level 4 on, two indexes lead the background jobs to the extents that concern them: each
// chunk lists its extents, and each window of a file that gets a fragment is marked. Both only tell
// where to look. An extent moves by compare-and-swap on its own record.

func indexed(t *Tx) bool { return t.Level >= feature.Uses && !t.Shadow }

// listExtent enters an extent in the list of its chunk.
func listExtent(t *Tx, v honeyant.VolumeID, data record.DataID, p *record.PlacedExtent) {
	if indexed(t) && p.Inline == nil {
		part := record.Part{Offset: p.ChunkOffset, Length: p.Length}
		t.index = append(t.index, kv.Change{Key: record.UseKey(v, p.Chunk, data, p.Offset), Value: wire.Marshal(part.Fields)})
	}
}

// unlistExtent reverses listExtent.
func unlistExtent(t *Tx, v honeyant.VolumeID, data record.DataID, p *record.PlacedExtent) {
	if indexed(t) && p.Inline == nil {
		t.index = append(t.index, kv.Change{Key: record.UseKey(v, p.Chunk, data, p.Offset), Delete: true})
	}
}

// markWindow marks the window of an extent if that is a fragment. A file's first extent is none,
// so small files need no mark.
func markWindow(t *Tx, v honeyant.VolumeID, e *PlacedExtent, version uint64) {
	if indexed(t) && !e.Chunk.IsZero() && e.Offset > 0 && e.Length < fragmentBelow && e.Data < record.SavedData {
		w := e.Window()
		t.index = append(t.index, kv.Change{Key: record.WindowKey(v, w.Data, w.Offset), Value: binary.AppendUvarint(nil, version)})
	}
}

// writeIndex adds the changes of the indexes to the others.
func writeIndex(t *Tx) {
	for _, ch := range t.index {
		n := len(t.changes)
		if t.change(ch); len(t.changes) > n {
			t.views.keys++
			t.views.bytes += len(ch.Key) + len(ch.Value) + 8
		}
	}
}

// eachUse calls fn for the listed extents of a chunk from a position on, until fn returns false.
func eachUse(t *Tx, v honeyant.VolumeID, from PlacedExtent, fn func(PlacedExtent) bool) {
	lower, upper := record.UseKey(v, from.Chunk, from.Data, from.Offset), kv.PrefixEnd(record.ChunkKey(record.TabUses, v, from.Chunk))
	t.scan(lower, upper, func(k, value []byte) bool {
		var p record.Part
		if err := wire.Unmarshal(value, p.Fields); err != nil {
			t.fail(honeyant.E("meta.eachUse", honeyant.Corrupt, record.KeyString(k), err))
			return false
		}
		data, offset := record.DataID(binary.BigEndian.Uint64(k[21:])), binary.BigEndian.Uint64(k[29:])
		return fn(PlacedExtent{Data: data, Offset: offset, Length: p.Length, Chunk: from.Chunk, ChunkOffset: p.Offset})
	})
}

// noteUse brings the sparse mark and the usage in line with a chunk's record, which was old before.
func (x chunkTable) noteUse(id honeyant.ChunkID, old, r *record.Chunk) {
	switch k := record.ChunkKey(record.TabSparse, x.v, id); {
	case r.Sparse() && !old.Sparse():
		x.tx.put(k, nil)
	case old.Sparse() && !r.Sparse():
		x.tx.del(k)
	}
	if was, is := old.Space(), r.Space(); was != is && !x.tx.Shadow {
		x.tx.usageOf(x.v).record.Space.Replace(was, is)
	}
}
