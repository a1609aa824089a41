package buckets

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// maxReads bounds the chunks remembered between two reports.
const maxReads = 1 << 14

// readLog collects the chunks that programs read, for tiering. A lost entry only lets a chunk move
// to its bucket early.
type readLog struct {
	mu  sync.Mutex
	ids map[honeyant.ChunkID]struct{}
}

// NoteRead records that a program has read a chunk.
func (t *Table) NoteRead(id honeyant.ChunkID) {
	if !t.inUse.Load() {
		return
	}
	t.reads.mu.Lock()
	defer t.reads.mu.Unlock()
	if t.reads.ids == nil {
		t.reads.ids = map[honeyant.ChunkID]struct{}{}
	}
	if len(t.reads.ids) < maxReads {
		t.reads.ids[id] = struct{}{}
	}
}

func (t *Table) reportReads(ctx context.Context) error {
	t.reads.mu.Lock()
	ids := t.reads.ids
	t.reads.ids = nil
	t.reads.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, reportEvery)
	defer cancel()
	for batch := range slices.Chunk(slices.Collect(maps.Keys(ids)), meta.MaxMarked) {
		if _, err := meta.Do(ctx, t.o.Meta, &meta.MarkChunks{Volume: honeyant.MainVolume, Mark: meta.MarkRead, Chunks: batch}); err != nil {
			return err
		}
	}
	return nil
}
