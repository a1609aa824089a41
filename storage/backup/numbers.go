package backup

import (
	"context"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// Number returns the number of the backup to which a chunk belongs.
func Number(id honeyant.ChunkID) uint32 { return numberOf(id) }

// FirstChunk returns the lowest ID among the chunks of a backup.
func FirstChunk(incarnation, number uint32) honeyant.ChunkID { return chunkID(incarnation, number, 0) }

// SkipNumbers gives all later backups a number above last. One that is being made fails.
func SkipNumbers(ctx context.Context, d meta.Doer, last uint32) error {
	for {
		list, err := Summary(ctx, d)
		if err != nil || list.Last >= last {
			return err
		}
		list.Last = last
		if err := list.save(ctx, d); !errors.Is(err, honeyant.Conflict) {
			return err
		}
	}
}

// IsLabel reports whether a chunk of a backup marks it as a kept recovery point.
func IsLabel(id honeyant.ChunkID) bool { return partOf(id) == labelPart }
