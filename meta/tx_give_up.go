package meta

import (
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/record"
)

// giveUp forgets where the copies of a chunk were, unless one is sound and its store is not
// removed. The chunk stays while extents use it, and reads of it fail.
func (t *Tx) giveUp(v honeyant.VolumeID, id honeyant.ChunkID, r *record.Chunk) {
	if slices.ContainsFunc(r.Replicas, func(i ReplicaInfo) bool {
		_, there := t.storeOf(i.Store)
		return there && sound(i)
	}) {
		return
	}
	r.Replicas = nil
	t.store(record.ChunkKey(record.TabChunk, v, id), r.Fields)
	t.setShort(v, id, false)
}

// GivenUp reports whether the chunk is lost and a person has accepted that.
func (i *ChunkInfo) GivenUp() bool { return len(i.Replicas) == 0 }
