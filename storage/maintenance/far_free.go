package maintenance

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// inFarZone reports whether only the job far may delete sound replicas from a store (J10). Objects
// in a bucket wait for a newer backup anyway (J8).
func inFarZone(m *honeyant.Map, id honeyant.StoreID) bool {
	s, _ := m.Store(id)
	return s.Far && !s.IsBucket()
}

// free deletes the copies in a far zone that its new recovery point does not need. m is the map by
// which that was made.
func (f *farCopier) free(ctx context.Context, m *honeyant.Map, place honeyant.FarPlace, look farScope, then *pointState) error {
	if place.Bucket != 0 {
		return nil
	}
	stores := m.FarStores(place)
	deletes, ctx := errgroup.WithContext(ctx)
	deletes.SetLimit(farAtOnce)
	var bad badItems
	start := func(id honeyant.ChunkID, drop func() error) {
		deletes.Go(func() error { return bad.pass(ctx, "the deletion of a far copy", id, drop) })
	}
	each := func(c meta.ChunkInfo) error {
		needed, _ := farCopy(&c, stores)
		for _, r := range c.Replicas {
			switch {
			case m.FarPlaceOf(r.Store) != place || !m.StoreUp(r.Store):
			case c.Count == 0:
				start(c.ID, func() error { return f.s.heal.finishDrop(ctx, m, c.ID, r.Replica) })
			case r.Replica != needed || !wantsFar(&c, place):
				start(c.ID, func() error { return f.dropSpare(ctx, c.ID, r.Replica) })
			}
		}
		return ctx.Err()
	}
	err := f.s.chunksOf(ctx, then, meta.ListChunks{Dead: true}, each)
	if err == nil {
		err = f.chunks(ctx, then, look, honeyant.ChunkID{}, each)
	}
	return cmp.Or(deletes.Wait(), err)
}

// dropSpare drops a replica if the chunk, as it is now, can do without it.
func (f *farCopier) dropSpare(ctx context.Context, id honeyant.ChunkID, r honeyant.Replica) error {
	now, err := meta.Do(ctx, f.s.o.Meta, &meta.GetChunk{Volume: f.s.o.Volume, Chunk: id})
	if m := f.s.o.Map(); err == nil && m != nil {
		if v := judge(m, &now.Chunk); v.present >= v.wanted && slices.Contains(v.spare, r) {
			err = f.s.heal.drop(ctx, &now.Chunk, &v, r)
		}
	}
	if changed(err) || errors.Is(err, honeyant.Corrupt) { // the healer sees to damage
		return nil
	}
	return err
}
