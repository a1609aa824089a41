package buckets

import (
	"context"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/objects"
)

// Packed returns a test for what Chunks does not list: whether the bucket, which is that store,
// has the pack that a chunk's record names.
func (r *Recovery) Packed(ctx context.Context, store honeyant.StoreID) func(*meta.ChunkInfo) (bool, error) {
	has := r.hasPack(ctx)
	return func(c *meta.ChunkInfo) (bool, error) {
		for _, one := range c.Replicas {
			if n := (objects.Name{ID: c.ID, Generation: one.Generation}); one.Store == store && n.Packed() {
				return has(n)
			}
		}
		return false, nil
	}
}

// hasPack returns a test for whether the bucket has the pack of a member.
func (r *Recovery) hasPack(ctx context.Context) func(objects.Name) (bool, error) {
	s := r.Objects()
	list := sync.OnceValues(func() (*objects.PackSet, error) { return s.WholePacks(ctx) })
	return func(n objects.Name) (bool, error) {
		packs, err := list()
		if err != nil {
			return false, err
		}
		if listed := packs.Has(n); listed || !packs.Partial {
			return listed, nil
		}
		if err = s.Check(ctx, n); objects.Damaged(err) {
			return false, nil
		}
		return err == nil, err
	}
}
