package maintenance

import (
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/objects"
)

// membersAtOnce members of a pack are looked up or listed side by side, to share commits.
const membersAtOnce = 64

// packPlan is chunks that are to share one object in a bucket.
type packPlan struct {
	ids   []honeyant.ChunkID
	bytes int64
}

// takes reports whether a chunk fits into a pack of at most so many bytes. The first always does.
func (p *packPlan) takes(c *meta.ChunkInfo, most int64) bool {
	if len(p.ids) == 0 {
		return true
	}
	return len(p.ids) < objects.PackMembers && p.bytes+int64(c.Sum.Length) <= most && c.ID.Incarnation() == p.ids[0].Incarnation()
}

func (p *packPlan) add(c *meta.ChunkInfo) {
	p.ids = append(p.ids, c.ID)
	p.bytes += int64(c.Sum.Length)
}

// packMember is a chunk on its way into a pack.
type packMember struct {
	ref honeyant.ChunkRef
	old honeyant.Replica // in the same bucket; zero: none
}

// sideBySide calls each for 0 to count-1, so many at once, until one fails.
func sideBySide(ctx context.Context, count, atOnce int, each func(ctx context.Context, i int) error) error {
	all, ctx := errgroup.WithContext(ctx)
	all.SetLimit(atOnce)
	for i := range count {
		all.Go(worker.Guard(ctx, func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			return each(ctx, i)
		}))
	}
	return all.Wait()
}

// storePack uploads the chunks of a plan that are still wanted and can be read, and lists each in
// place of the copy that the bucket had (J15). A crash leaves members that nothing lists.
func (s *Service) storePack(ctx context.Context, m *honeyant.Map, store honeyant.StoreID, plan packPlan, wanted func(*meta.ChunkInfo) bool) error {
	ctx, cancel := s.step(ctx)
	defer cancel()
	if err := s.o.Buckets.Failure(store); err != nil {
		return err
	}
	bucket, err := s.o.Buckets.Open(ctx, store)
	if err != nil {
		return err
	}
	members, err := s.packMembers(ctx, m, store, plan, wanted)
	if err != nil || len(members) == 0 {
		return err
	}
	refs := make([]honeyant.ChunkRef, len(members))
	for i := range members {
		refs[i] = members[i].ref
	}
	generation, err := bucket.PutPack(ctx, refs, func(ref honeyant.ChunkRef, p []byte) error { return s.o.Data.Read(ctx, ref, p, 0) })
	if err != nil {
		return err
	}
	s.collect.listing.Store(generation, nil)
	defer s.collect.listing.Delete(generation)
	return sideBySide(ctx, len(members), membersAtOnce, func(ctx context.Context, i int) error {
		return s.listMember(ctx, m, members[i], honeyant.Replica{Store: store, Generation: generation})
	})
}

// packMembers looks the chunks of a plan up afresh.
func (s *Service) packMembers(ctx context.Context, m *honeyant.Map, store honeyant.StoreID, plan packPlan, wanted func(*meta.ChunkInfo) bool) ([]packMember, error) {
	members := make([]packMember, len(plan.ids))
	err := sideBySide(ctx, len(members), membersAtOnce, func(ctx context.Context, i int) error {
		r, err := meta.Do(ctx, s.o.Meta, &meta.GetChunk{Volume: s.o.Volume, Chunk: plan.ids[i]})
		if errors.Is(err, honeyant.NotExist) {
			return nil
		} else if err != nil {
			return err
		}
		for _, intent := range r.Intents {
			if intent.Store == store {
				return nil
			}
		}
		if v := judge(m, &r.Chunk); wanted(&r.Chunk) && !v.lost() {
			old, _ := replicaIn(&r.Chunk, store)
			members[i] = packMember{v.ref(&r.Chunk), old.Replica}
		}
		return nil
	})
	return slices.DeleteFunc(members, func(one packMember) bool { return one.ref.ID.IsZero() }), err
}

func (s *Service) listMember(ctx context.Context, m *honeyant.Map, one packMember, made honeyant.Replica) error {
	_, err := meta.Do(ctx, s.o.Meta, &meta.HealEnd{Volume: s.o.Volume, Chunk: one.ref.ID, Store: made.Store, Intent: meta.Found,
		Generation: made.Generation, Sum: one.ref.Sum, Replaces: one.old.Generation})
	switch {
	case changed(err):
		return s.remove(ctx, m, one.ref.ID, made)
	case one.old.Generation != 0: // also if the outcome is unknown: the deletion checks again
		return errors.Join(err, s.remove(ctx, m, one.ref.ID, one.old))
	}
	return err
}
