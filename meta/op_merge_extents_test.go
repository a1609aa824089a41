package meta_test

import (
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// Merging would give hidden extents the version of a visible one, and bring cut bytes back.
func TestMergeExtentsSkipsAPendingCut(t *testing.T) {
	const pieces, size = 600, 5000
	b, _ := newBare(t, 2)
	ino := b.ok(create("db")).(*meta.EntryReply).Attr.Ino
	chunk := func(n int) honeyant.ChunkRef {
		return honeyant.ChunkRef{ID: honeyant.NewChunkID(1, 0, uint64(1+n)), Sum: honeyant.ChunkSum{Length: size * pieces, CRC: 9}, Replicas: []honeyant.Replica{rep(1, 1), rep(2, 1)}}
	}
	write := func(n int, ref honeyant.ChunkRef) {
		b.ok(&meta.Commit{Volume: 1, Ino: ino, Chunks: []honeyant.ChunkRef{ref}, Extents: []honeyant.Extent{{Offset: uint64(n * size), Length: size, Chunk: ref.ID}}})
	}
	for n := range pieces {
		write(n, chunk(0))
	}
	b.ok(&meta.SetAttr{Volume: 1, Ino: ino, Valid: meta.SetSize, Size: 2 * size})
	write(pieces-1, chunk(0))
	repack := &meta.Repack{Volume: 1, Chunk: chunk(1)}
	for _, e := range b.find(chunk(0).ID) {
		repack.Moves = append(repack.Moves, meta.Move{PlacedExtent: e, To: uint32(e.Offset)})
	}
	if moved := b.ok(repack).(*meta.RepackReply).Moved; moved != pieces {
		t.Fatalf("%d extents were moved", moved)
	}
	merge := func(want int) {
		t.Helper()
		b.ok(&meta.MergeExtents{Volume: 1, Data: repack.Moves[0].Data, To: size * pieces})
		b.sound()
		got, covered := b.ok(&meta.Extents{Volume: 1, Ino: ino, Length: size * pieces}).(*meta.ExtentsReply).Extents, uint32(0)
		for _, e := range got {
			covered += e.Length
		}
		if len(got) != want || covered != 3*size {
			t.Fatalf("%+v", got)
		}
	}
	merge(3)
	for b.ok(&meta.Reap{Volume: 1}).(*meta.ReapReply).Left {
	}
	merge(2)
}
