package maintenance

import (
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/objects"
)

// adoptAtOnce is how many copies are read back at the same time, to share commits.
const adoptAtOnce = 8

// adopt reads back a copy that the metadata does not list, and lists it (J12).
func (s *Service) adopt(ctx context.Context, one suspect, verify func(context.Context) (honeyant.ChunkSum, error)) error {
	ctx, cancel := s.step(ctx)
	defer cancel()
	sum, err := verify(ctx)
	if err != nil {
		return err
	}
	return s.commit(ctx, &meta.HealEnd{Volume: s.o.Volume, Chunk: one.id, Store: one.store, Intent: meta.Found, Generation: one.gen, Sum: sum})
}

// adoptStrays lists those of a store's strays whose chunks need them. They cease to be strays, also
// if that has failed for now, so that no quarantine ends in their deletion.
func (v *inventory) adoptStrays(ctx context.Context, m *honeyant.Map, st *compared, state *InventoryState) error {
	needed, spare := make([]bool, len(st.strays)), make([]bool, len(st.strays))
	var bad badItems
	var all errgroup.Group
	all.SetLimit(adoptAtOnce)
	for i, s := range st.strays {
		c, err := v.stock.feed.Get(s.id)
		if err != nil {
			return errors.Join(err, all.Wait())
		}
		if c == nil || c.Count == 0 {
			continue
		}
		verdict, superfluous := judge(m, c), v.superfluous(m, s.id, state)
		if superfluous && v.spare[s] {
			continue
		}
		if s.id.Incarnation() == m.Incarnation && !verdict.lost() {
			continue // a repair has left it, and the healer has a source
		}
		needed[i] = true // until its check has said otherwise
		check := func() error {
			spare[i] = superfluous && v.proveCopies(ctx, c, &verdict)
			if spare[i] {
				needed[i] = false
				return nil
			}
			err := v.s.adopt(ctx, s, func(ctx context.Context) (honeyant.ChunkSum, error) {
				return v.s.o.Chunks.Verify(ctx, s.store, s.id, s.gen)
			})
			needed[i] = !errors.Is(err, honeyant.Corrupt) && !errors.Is(err, honeyant.NotExist) && !errors.Is(err, honeyant.Conflict)
			return ctx.Err()
		}
		all.Go(func() error { return bad.pass(ctx, "the inventory", s.id, check) })
	}
	err := all.Wait()
	var left []suspect
	for i, s := range st.strays {
		if spare[i] {
			v.spare[s] = true
		}
		if needed[i] {
			delete(v.quarantine, s)
		} else {
			left = append(left, s)
		}
	}
	st.strays = left
	return err
}

// proveCopies reports whether the copies that a chunk counts on machines can be read back. Equal
// sums do not prove that: a crashed store may still count a deleted copy, and restored metadata may
// list the same one.
func (v *inventory) proveCopies(ctx context.Context, c *meta.ChunkInfo, judged *chunkPlan) bool {
	ctx, cancel := v.s.step(ctx)
	defer cancel()
	proven := true
	for _, r := range judged.counting {
		if judged.m.IsBucket(r.Store) {
			continue
		}
		sum, err := v.s.o.Chunks.Verify(ctx, r.Store, c.ID, r.Generation)
		if errors.Is(err, honeyant.NotExist) {
			_, _ = v.s.report(ctx, c.ID, r, err) // or the next inventory does: the sums differ now
		}
		proven = proven && err == nil && sum == c.Sum
	}
	return proven
}

// adopt lists an unknown object as a replica if its chunk needs it. After a restore, that recovers
// what moved to the bucket since the backup.
func (a *audit) adopt(ctx context.Context, n objects.Name, c *meta.ChunkInfo) (bool, error) {
	if c == nil {
		return false, nil
	}
	far := lacksFar(c, honeyant.FarPlace{Bucket: a.store}, []honeyant.StoreID{a.store})
	v := judge(a.m, c)
	wanted := far || v.lost() || v.missing > 0 || v.upload == a.store || c.Policy.Tier == a.store
	if !wanted && (!a.held(n) || a.readable(ctx, c, &v)) {
		return false, nil
	}
	if r, listed := replicaIn(c, a.store); listed && !r.Bad && !r.Dropping {
		return false, nil
	}
	err := a.s.adopt(ctx, suspect{a.store, n.ID, n.Generation}, func(ctx context.Context) (honeyant.ChunkSum, error) {
		return a.objects.Verify(ctx, n)
	})
	a.again = a.again || far && a.held(n) && changed(err)
	if changed(err) || objects.Damaged(err) {
		return false, nil
	}
	return err == nil, err
}

// readable reports whether a chunk is in a bucket, or on a machine that can prove it. Just after a
// restore, the inventory has not found out yet which copies are gone.
func (a *audit) readable(ctx context.Context, c *meta.ChunkInfo, v *chunkPlan) bool {
	ctx, cancel := a.s.step(ctx)
	defer cancel()
	return slices.ContainsFunc(v.sources, func(r honeyant.Replica) bool {
		if a.m.IsBucket(r.Store) {
			return true
		}
		sum, err := a.s.o.Chunks.Verify(ctx, r.Store, c.ID, r.Generation)
		return err == nil && sum == c.Sum
	})
}
