package maintenance

import (
	"context"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/bucket"
)

// Complete reports whether a bucket shows all the objects that the metadata lists there. If not, a
// version that it hides may be the last copy of a chunk.
func (s *Service) Complete(ctx context.Context, m *honeyant.Map, store honeyant.StoreID) (bool, error) {
	missing, err := s.countMissing(ctx, m, store)
	return err == nil && missing == 0 && !s.o.Unsure() && !s.o.Unconfirmed(), err
}

// leaveKept takes a refused deletion for done. The daily audit finds the object again, and must not
// come early for it.
func (c *collector) leaveKept(store honeyant.StoreID, err error) error {
	if !errors.Is(err, bucket.ErrKept) {
		return err
	}
	c.with(store, func(g *garbage) { g.overflow = false })
	return nil
}

// writable fails for a bucket that the colony only reads.
func (f *farCopier) writable(ctx context.Context, place honeyant.FarPlace) error {
	if place.Bucket == 0 {
		return nil
	}
	store, err := f.s.o.Buckets.Open(ctx, place.Bucket)
	if err != nil {
		return err
	}
	return store.Writable(ctx)
}
