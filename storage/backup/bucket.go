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
	if k.paged.chunks > 0 {
		return slices.Contains(k.paged.whole, store)
	}
	for _, ref := range k.Refs {
		if !slices.ContainsFunc(ref.Replicas, func(r honeyant.Replica) bool { return r.Store == store }) {
			return false
		}
	}
	return true
}

// holders returns the stores that hold all chunks of the backup.
func (k *Kept) holders() (stores []honeyant.StoreID) {
	if len(k.Refs) == 0 {
		return k.paged.whole
	}
	for _, r := range k.Refs[0].Replicas {
		if k.In(r.Store) {
			stores = append(stores, r.Store)
		}
	}
	return stores
}

// NewestIn returns the newest backup that can be restored from one store alone, or nil.
func (l *List) NewestIn(store honeyant.StoreID) *Kept {
	all := l.All()
	for i := range all {
		if chain := chainOf(all[i:]); chain != nil && !slices.ContainsFunc(chain, func(k Kept) bool { return !k.In(store) }) {
			return &all[i]
		}
	}
	return nil
}

// NewestAt returns the backup that a restore from a far zone or any bucket should find, or nil. The
// zero place is the colony's own stores.
func (l *List) NewestAt(place honeyant.FarPlace) *Kept {
	switch p := l.PointAt(place); {
	case place.Bucket != 0:
		return l.NewestIn(place.Bucket)
	case place.IsZero():
		return l.Newest()
	case p != nil:
		return &p.Kept
	}
	return nil
}

// Names reports whether a chunk belongs to a listed backup.
func (l *List) Names(id honeyant.ChunkID) bool {
	return slices.ContainsFunc(l.entries(), func(k *Kept) bool {
		return partOf(id) < k.Chunks() && id == chunkID(k.Holds.Incarnation, k.Number, partOf(id))
	})
}
