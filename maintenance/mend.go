package maintenance

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/placement"
	"github.com/honeyant/honeyant/replica/objects"
)

// mended is how it went with one chunk.
type mended struct {
	copied int64 // bytes
	counts tally // of the chunk as it is now
	urgent bool  // it had fewer sound copies than wanted
	err    error
}

const (
	mendTurns  = 8 // each adds or removes one replica
	addTargets = 3 // stores tried for one copy
)

// mend looks at one chunk afresh and does all that it needs: copies first, then drops.
func (h *healer) mend(ctx context.Context, t task) (out mended) {
	out.counts = t.counts // as long as nothing newer is known
	for range mendTurns {
		r, err := meta.Do(ctx, h.s.o.Meta, &meta.GetChunk{Volume: h.s.o.Volume, Chunk: t.id})
		if errors.Is(err, honeyant.NotExist) || err == nil && r.Dead {
			return mended{copied: out.copied}
		}
		m := h.s.o.Map()
		if err == nil && m == nil {
			err = honeyant.E("maintenance.heal", honeyant.NotLeader, "", nil)
		}
		if err != nil {
			out.err = err
			return out
		}
		c := &r.Chunk
		v := judge(m, c)
		out.counts = v.tally(c.Sum.Length)
		out.urgent = out.urgent || len(v.safe) < v.wanted
		switch {
		case !v.actionable() && v.missing == 0:
			return out
		case v.lost():
			err = h.revive(ctx, c, &v)
		case v.missing > 0:
			if err = h.add(ctx, c, &v); err == nil {
				out.copied += int64(c.Sum.Length)
			} else if errors.Is(err, honeyant.NoSpace) && h.makeWay(ctx, c, &v) {
				err = nil
			}
		case v.unfinishedDrop() >= 0:
			err = h.finishDrop(ctx, m, t.id, v.dropping[v.unfinishedDrop()])
		case v.upload != 0 && !v.droppable():
			if err = h.copyTo(ctx, c, &v, v.upload); err == nil {
				out.copied += int64(c.Sum.Length)
			}
		case len(v.wider) > 0:
			if err = h.copyTo(ctx, c, &v, v.wider[rand.IntN(len(v.wider))]); err == nil {
				out.copied += int64(c.Sum.Length)
			}
		default:
			i := slices.IndexFunc(v.surplus, func(r honeyant.Replica) bool { return m.StoreUp(r.Store) })
			err = h.drop(ctx, c, &v, v.surplus[i])
		}
		if err != nil {
			out.err = err
			return out
		}
	}
	return out
}

// makeWay removes a half-dropped or damaged copy, which may stand where the missing one should be.
// It reports whether it did.
func (h *healer) makeWay(ctx context.Context, c *meta.ChunkInfo, v *verdict) bool {
	if i := v.unfinishedDrop(); i >= 0 && h.finishDrop(ctx, v.m, c.ID, v.dropping[i]) == nil {
		return true
	}
	return len(v.bad) > 0 && h.drop(ctx, c, v, v.bad[0]) == nil
}

// add makes one more replica (J1). A target that fails is given up for another one.
func (h *healer) add(ctx context.Context, c *meta.ChunkInfo, v *verdict) error {
	exclude := v.excluded()
	choose := func(exclude []honeyant.StoreID) ([]honeyant.StoreID, error) {
		return placement.Choose(v.m, v.policy, 1, placement.Options{Exclude: exclude, Beside: storesOf(v.counting), Size: int64(c.Sum.Length)})
	}
	var failed error
	for range addTargets {
		targets, err := choose(append(h.s.throttled(v.m), exclude...))
		if len(targets) == 0 {
			targets, err = choose(exclude)
		}
		if errors.Is(err, honeyant.NoSpace) || err == nil && len(targets) == 0 {
			if failed != nil {
				return failed
			}
			return honeyant.E("maintenance.heal", honeyant.NoSpace, "", fmt.Errorf("chunks want %d copies on different machines, and no other machine that may take one is up and has room", v.wanted))
		}
		if err != nil {
			return err
		}
		err = h.copyTo(ctx, c, v, targets[0])
		switch {
		case err == nil, ctx.Err() != nil, errors.Is(err, honeyant.NotLeader), errors.Is(err, honeyant.Stale), errors.Is(err, honeyant.Corrupt):
			return err
		}
		failed = err
		exclude = append(exclude, targets[0])
	}
	return failed
}

// changed reports whether an operation failed because its chunk was deleted or changed meanwhile.
func changed(err error) bool {
	return errors.Is(err, honeyant.Stale) || errors.Is(err, honeyant.NotExist) || errors.Is(err, honeyant.Conflict)
}

// copyTo makes a replica in target, and adds it to v's sources.
func (h *healer) copyTo(ctx context.Context, c *meta.ChunkInfo, v *verdict, target honeyant.StoreID) error {
	if v.m.IsBucket(target) {
		if err := h.s.o.Buckets.Failure(target); err != nil {
			return err
		}
	}
	made := honeyant.Replica{Store: target}
	err := h.addReplica(ctx, c, target, func(ctx context.Context) (_ honeyant.Generation, sum honeyant.ChunkSum, err error) {
		rested := h.s.rested(v.m, v.sources)
		if len(rested) > 0 {
			made.Generation, sum, err = h.s.o.Chunks.Copy(ctx, honeyant.ChunkRef{ID: c.ID, Sum: c.Sum, Replicas: rested}, target)
		}
		if len(rested) == 0 || err != nil {
			made.Generation, sum, err = h.s.o.Chunks.Copy(ctx, v.ref(c), target)
		}
		return made.Generation, sum, err
	})
	if err != nil {
		return err
	}
	if v.m.IsBucket(target) {
		h.downloads.note(c.ID, made)
	}
	v.sources = append(v.sources, made)
	return nil
}

// addReplica is one heal: intent, copy, end. A crash in between leaves an intent, which the
// next leader gives up, or a copy that nobody lists, which the inventory finds.
func (h *healer) addReplica(ctx context.Context, c *meta.ChunkInfo, target honeyant.StoreID, store func(context.Context) (honeyant.Generation, honeyant.ChunkSum, error)) error {
	ctx, cancel := h.s.step(ctx)
	defer cancel()
	m := h.s.o.Map()
	intent, err := meta.Do(ctx, h.s.o.Meta, &meta.HealBegin{Volume: h.s.o.Volume, Chunk: c.ID, Store: target})
	if err != nil {
		return err
	}
	end := &meta.HealEnd{Volume: h.s.o.Volume, Chunk: c.ID, Store: target, Intent: intent.Intent}
	gen, sum, copyErr := store(ctx)
	if copyErr == nil {
		end.Generation, end.Sum = gen, sum
	}
	// A failed copy gives its intent up (generation 0), even when the step's time is over.
	endCtx, cancelEnd := context.WithTimeout(context.WithoutCancel(ctx), giveUpTimeout)
	defer cancelEnd()
	_, err = meta.Do(endCtx, h.s.o.Meta, end)
	switch {
	case err == nil:
	case copyErr == nil && (errors.Is(err, honeyant.Stale) || errors.Is(err, honeyant.Corrupt)):
		// Refused for certain: this copy is nobody's, and never will be anybody's.
		h.intents.Store(true)
		err = errors.Join(err, h.s.remove(endCtx, m, c.ID, honeyant.Replica{Store: target, Generation: gen}))
	default:
		h.intents.Store(true)
	}
	return errors.Join(copyErr, err)
}

// drop takes one surplus or damaged replica away, after reading the others back.
func (h *healer) drop(ctx context.Context, c *meta.ChunkInfo, v *verdict, victim honeyant.Replica) error {
	ctx, cancel := h.s.step(ctx)
	defer cancel()
	begin := &meta.DropBegin{Volume: h.s.o.Volume, Chunk: c.ID, Replica: victim}
	staying := slices.Concat(v.counting, v.also)
	if len(staying) == 0 { // the victim blocks the only store that the policy allows
		staying = v.sources
	}
	for _, r := range staying {
		if !v.m.StoreUp(r.Store) || r == victim || slices.Contains(begin.Verified, r) {
			continue // metadata count only verified ones on stores that are up
		}
		sum, err := h.verify(ctx, c, v, r)
		if errors.Is(err, honeyant.Corrupt) || v.m.IsBucket(r.Store) && objects.Damaged(err) || err == nil && sum != c.Sum {
			_, err = h.s.report(ctx, c.ID, r, err)
			return errors.Join(err, honeyant.E("maintenance.drop", honeyant.Corrupt, c.ID.String(), errors.New("another copy is damaged, and is replaced first")))
		}
		if err != nil {
			return err
		}
		begin.Verified = append(begin.Verified, r)
	}
	if _, err := meta.Do(ctx, h.s.o.Meta, begin); err != nil {
		return err
	}
	return h.finishDrop(ctx, v.m, c.ID, victim)
}

// verify reads back a replica that is to stay. It downloads an object only if no machine keeps a
// copy, and only once for the drops of one move.
func (h *healer) verify(ctx context.Context, c *meta.ChunkInfo, v *verdict, r honeyant.Replica) (honeyant.ChunkSum, error) {
	if !v.m.IsBucket(r.Store) {
		return h.s.o.Chunks.Verify(ctx, r.Store, c.ID, r.Generation)
	}
	bucket, err := h.s.o.Buckets.Open(ctx, r.Store)
	if err != nil {
		return honeyant.ChunkSum{}, err
	}
	name := objects.Name{ID: c.ID, Generation: r.Generation}
	onMachine := func(o honeyant.Replica) bool { return !v.m.IsBucket(o.Store) && v.m.StoreUp(o.Store) }
	if h.downloads.recent(c.ID, r) || slices.ContainsFunc(v.counting, onMachine) {
		return c.Sum, bucket.Check(ctx, name)
	}
	sum, err := bucket.Verify(ctx, name)
	if err == nil && sum == c.Sum {
		h.downloads.note(c.ID, r)
	}
	return sum, err
}

// finishDrop runs a drop that is committed; safe to repeat.
func (h *healer) finishDrop(ctx context.Context, m *honeyant.Map, id honeyant.ChunkID, r honeyant.Replica) error {
	ctx, cancel := h.s.step(ctx)
	defer cancel()
	if s, known := m.Store(r.Store); known && s.State != honeyant.StoreRemoved {
		if err := h.s.remove(ctx, m, id, r); err != nil {
			return err
		}
	}
	_, err := meta.Do(ctx, h.s.o.Meta, &meta.DropEnd{Volume: h.s.o.Volume, Chunk: id, Replica: r})
	return err
}

// revive reads the damaged replicas of a chunk that has no other once more: the fault may have been
// on the way, or in a disk that was replaced with its data.
func (h *healer) revive(ctx context.Context, c *meta.ChunkInfo, v *verdict) error {
	ctx, cancel := h.s.step(ctx)
	defer cancel()
	for _, r := range v.bad {
		if sum, err := h.s.o.Chunks.Verify(ctx, r.Store, c.ID, r.Generation); err == nil && sum == c.Sum {
			_, err := meta.Do(ctx, h.s.o.Meta, &meta.ReportBad{Volume: h.s.o.Volume, Chunk: c.ID, Replica: r, Good: true})
			return err
		}
	}
	return honeyant.E("maintenance.heal", honeyant.Corrupt, c.ID.String(), errors.New("all copies that can be reached are damaged"))
}
