package maintenance

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/placement"
)

// tierer moves idle chunks to their policy's tier, and brings back those that were read (J9).
type tierer struct {
	s         *Service
	scanAfter time.Time // no sooner, after a scan that could do nothing
}

// tierAtOnce is how many chunks move at the same time.
const tierAtOnce = 3

// tierAction is what a chunk needs from the tierer.
type tierAction uint8

const (
	tierNothing tierAction = iota
	tierMark               // start or clear its clock
	tierOffload
	tierRecall
)

func tierActionOf(c *meta.ChunkInfo, now time.Time) tierAction {
	switch {
	case c.Policy.Tier == 0 && c.LastRead == 0:
	case c.Policy.Tier == 0, c.LastRead == 0:
		return tierMark
	case !c.Cold && c.Idle(now):
		return tierOffload
	case c.Cold && !c.Idle(now):
		return tierRecall
	}
	return tierNothing
}

// step works on the chunks that the kinds have noted. Only if these are too many does it go through
// all. One that fails is tried again when the healer next wakes this job.
func (t *tierer) step(ctx context.Context, p *worker.Pace) (bool, error) {
	ks := t.s.heal.kinds.Load()
	if ks == nil {
		return false, nil
	}
	ids, all := ks.toTier()
	r := &tierRound{t: t, ks: ks, p: p}
	if !all && time.Now().After(t.scanAfter) {
		err := scan(ctx, ks.feed, r.note, func() error { return r.work(ctx) })
		if r.done == 0 {
			t.scanAfter = time.Now().Add(lookShare * ks.took)
		}
		return false, errors.Join(err, r.failure)
	}
	for page := range slices.Chunk(ids, feedPage) {
		for _, id := range page {
			c, err := ks.feed.Get(id)
			if err != nil {
				return false, err
			}
			if c != nil {
				r.note(c)
			}
		}
		if err := r.work(ctx); err != nil {
			return false, err
		}
	}
	return false, r.failure
}

// tierRound is one step.
type tierRound struct {
	t  *tierer
	ks *kinds
	p  *worker.Pace

	noted   []*meta.ChunkInfo
	done    int
	failure error // of a move
}

func (r *tierRound) note(c *meta.ChunkInfo) {
	if r.ks.tierAction(c) != tierNothing {
		r.noted = append(r.noted, c)
	}
}

// work does what the noted chunks need.
func (r *tierRound) work(ctx context.Context) error {
	var unmarked, moving []honeyant.ChunkID
	for _, c := range r.noted {
		if r.ks.tierAction(c) == tierMark {
			unmarked = append(unmarked, c.ID)
		} else if r.t.s.o.Buckets.Failure(c.Policy.Tier) == nil {
			moving = append(moving, c.ID)
		}
	}
	r.noted = nil
	for ids := range slices.Chunk(unmarked, meta.MaxMarked) {
		if err := r.t.mark(ctx, meta.MarkRead, ids...); err != nil {
			return err
		}
		r.done += len(ids)
	}
	for ids := range slices.Chunk(moving, tierAtOnce) {
		var moves errgroup.Group
		for _, id := range ids {
			moves.Go(worker.Guard(ctx, func() error { return r.t.move(ctx, id) }))
		}
		if err := moves.Wait(); err != nil && !changed(err) {
			r.failure = err
		}
		if c, _ := r.ks.feed.Get(ids[0]); c == nil || r.ks.tierAction(c) == tierNothing {
			r.done++
		}
		if err := r.p.Wait(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (t *tierer) mark(ctx context.Context, mark meta.Mark, ids ...honeyant.ChunkID) error {
	_, err := meta.Do(ctx, t.s.o.Meta, &meta.MarkChunks{Volume: t.s.o.Volume, Mark: mark, Chunks: ids})
	return err
}

// move makes the new copies before it changes the chunk's state, so the chunk is never short.
func (t *tierer) move(ctx context.Context, id honeyant.ChunkID) error {
	h := t.s.heal
	defer h.claim(id)()
	r, err := meta.Do(ctx, t.s.o.Meta, &meta.GetChunk{Volume: t.s.o.Volume, Chunk: id})
	m := t.s.o.Map()
	if err != nil || m == nil {
		return err
	}
	c := &r.Chunk
	v := judge(m, c)
	switch action := tierActionOf(c, time.Now()); {
	case v.lost():
	case action == tierRecall:
		return t.recall(ctx, m, c)
	case action == tierOffload:
		if !slices.Contains(storesOf(v.sources), c.Policy.Tier) {
			if err := h.copyTo(ctx, c, &v, c.Policy.Tier); err != nil {
				return err
			}
		}
		if err := t.mark(ctx, meta.MarkCold, id); err != nil {
			return err
		}
		return h.mend(ctx, id).err
	}
	return nil
}

// recallRoom is the part of each store that a recall leaves free for new files.
const recallRoom = 5

// recall copies a cold chunk to machines, if they have room. Its object stays in the bucket.
func (t *tierer) recall(ctx context.Context, m *honeyant.Map, c *meta.ChunkInfo) error {
	c.Cold = false
	if v := judge(m, c); v.missing > 0 {
		o := placement.Options{Exclude: v.excluded(), Beside: storesOf(v.counting), Size: int64(c.Sum.Length)}
		for _, s := range m.Stores {
			if s.Available < s.Capacity/recallRoom {
				o.Exclude = append(o.Exclude, s.ID)
			}
		}
		targets, _ := placement.Choose(m, c.Policy, v.missing, o)
		if len(targets) < v.missing {
			return nil
		}
		for _, target := range targets {
			if err := t.s.heal.copyTo(ctx, c, &v, target); err != nil {
				return err
			}
		}
	}
	return t.mark(ctx, meta.MarkWarm, c.ID)
}
