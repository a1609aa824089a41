package backup

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant"
)

// objectChecker is a Chunks that can check a replica in a bucket without paying for a download.
type objectChecker interface {
	CheckObject(ctx context.Context, id honeyant.ChunkID, r honeyant.Replica) error
}

// In reports whether a store holds all chunks of the backup.
func (k *Kept) In(store honeyant.StoreID) bool {
	for _, ref := range k.Refs {
		if !slices.ContainsFunc(ref.Replicas, func(r honeyant.Replica) bool { return r.Store == store }) {
			return false
		}
	}
	return true
}

// NewestIn returns the newest backup that can be restored from one store alone, or nil.
func (l *List) NewestIn(store honeyant.StoreID) *Kept {
	all := l.All()
	for i, k := range all {
		if k.In(store) && (k.Base == 0 || slices.ContainsFunc(all, func(base Kept) bool { return base.isBaseOf(k) && base.In(store) })) {
			return &all[i]
		}
	}
	return nil
}

// Names reports whether a chunk belongs to a listed backup.
func (l *List) Names(id honeyant.ChunkID) bool {
	return slices.ContainsFunc(l.All(), func(k Kept) bool {
		return slices.ContainsFunc(k.Refs, func(ref honeyant.ChunkRef) bool { return ref.ID == id })
	})
}
