package maintenance

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/placement"
)

// packWriter stores one job's new chunks, one at a time, and moves extents into them (J6).
type packWriter struct {
	s    *Service
	own  ownChunks
	lent []loan // oldest first
}

// newPack is a chunk that is being put together.
type newPack struct {
	policy   honeyant.Policy
	policyAt honeyant.Ino
	data     []byte
	moves    []meta.Move
	from     []meta.ChunkInfo   // whose bytes it has
	buckets  []honeyant.StoreID // that must get it
}

// follow sends the pack to a store that holds some of its bytes, if that is its policy's bucket or
// tier. A restore from there would lack them otherwise.
func (p *newPack) follow(store honeyant.StoreID) {
	if (store == p.policy.Bucket || store == p.policy.Tier) && !slices.Contains(p.buckets, store) {
		p.buckets = append(p.buckets, store)
	}
}

// unsettled returns a test for chunks to which their writer may still add extents. Moving the
// others away would kill such a chunk, and that commit would be refused (rule 10). The test holds
// for chunks that were listed before this call.
func (s *Service) unsettled(ctx context.Context) (func(honeyant.ChunkID) bool, error) {
	live, _, err := s.inventory.liveSessions(ctx)
	return func(id honeyant.ChunkID) bool {
		lowWater, alive := live[id.Session()]
		return alive && id.Counter() >= lowWater
	}, err
}

// move is one rewrite: the new chunk on the disks of as many nodes as the policy wants and read
// back there, then the extents, each compared and swapped by itself. Until then the old chunks are
// as they were, and afterwards they stay for DeadDelay and a backup: a crash in between loses
// nothing.
func (w *packWriter) move(ctx context.Context, m *honeyant.Map, pack *newPack) (moved int, err error) {
	ctx, cancel := w.s.step(ctx)
	defer cancel()
	id, err := w.own.begin(ctx, w.s.o.Meta)
	if err != nil {
		return 0, err
	}
	defer w.own.end()
	ref, err := w.put(ctx, m, pack, id)
	if err != nil {
		return 0, errors.Join(err, w.giveUp(ctx, ref))
	}
	w.lent = append(w.lent, loan{time.Now(), len(pack.data)})
	for left := pack.moves; len(left) > 0; {
		n := min(len(left), meta.MaxMoves)
		reply, err := meta.Do(ctx, w.s.o.Meta, &meta.Repack{Volume: w.s.o.Volume, Chunk: ref, PolicyAt: pack.policyAt, Moves: left[:n]})
		switch {
		case errors.Is(err, honeyant.Stale) && len(left) < len(pack.moves):
			return moved, nil // all that was moved has been deleted, and the new chunk with it
		case errors.Is(err, honeyant.Conflict) || errors.Is(err, honeyant.NoSpace):
			if len(left) == len(pack.moves) { // refused for certain: the chunk is nobody's, and never will be anybody's
				err = errors.Join(err, w.giveUp(ctx, ref))
			}
			return moved, err
		case err != nil: // it may be listed: then it lives; or not: then the inventory finds it
			return moved, err
		}
		moved += int(reply.Moved)
		left = left[n:]
	}
	return moved, nil
}

// put stores the pack, and reads it back.
func (w *packWriter) put(ctx context.Context, m *honeyant.Map, pack *newPack, id honeyant.ChunkID) (honeyant.ChunkRef, error) {
	copies := pack.policy.On(m).Copies
	o := placement.Options{Size: int64(len(pack.data)), Rand: rand.Uint64}
	targets, err := placement.Choose(m, pack.policy, copies, o)
	if err == nil && len(targets) < copies {
		err = honeyant.E("maintenance.repack", honeyant.NoSpace, "", fmt.Errorf("%d copies are wanted, and %d machines are up and have room", copies, len(targets)))
	}
	if err != nil {
		return honeyant.ChunkRef{}, err
	}
	for _, b := range pack.buckets {
		if m.IsBucket(b) && !slices.Contains(targets, b) {
			targets = append(targets, b)
		}
	}
	ref, err := w.s.o.Data.Write(ctx, id, pack.data, targets, nil)
	if err != nil {
		return ref, err
	}
	if len(ref.Replicas) < len(targets) {
		return ref, honeyant.E("maintenance.repack", honeyant.Unavailable, id.String(), fmt.Errorf("%d of %d stores took it", len(ref.Replicas), len(targets)))
	}
	for _, rep := range ref.Replicas {
		sum, err := w.s.o.Chunks.Verify(ctx, rep.Store, id, rep.Generation)
		if err == nil && sum != ref.Sum {
			err = honeyant.E("maintenance.repack", honeyant.Corrupt, id.String(), fmt.Errorf("%v has sum %v, not %v", rep.Store, sum, ref.Sum))
		}
		if err != nil {
			return ref, err
		}
	}
	return ref, nil
}

// giveUp deletes the replicas of a chunk that will never be listed; what cannot be reached the
// inventory finds.
func (w *packWriter) giveUp(ctx context.Context, ref honeyant.ChunkRef) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), giveUpTimeout)
	defer cancel()
	var errs []error
	for _, rep := range ref.Replicas {
		if err := w.s.o.Chunks.Delete(ctx, rep.Store, ref.ID, rep.Generation); err != nil {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
