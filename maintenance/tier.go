package maintenance

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/placement"
)

// tierer moves idle chunks to their policy's tier, and brings back those that were read (J9).
type tierer struct {
	s   *Service
	due atomic.Bool // the healer's scan has found work, so an idle colony needs no scan of its own
}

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

// step goes through all chunks once. One that fails is tried again after the next scan.
func (t *tierer) step(ctx context.Context, p *worker.Pace) (bool, error) {
	if !t.due.Swap(false) {
		return false, nil
	}
	var unmarked, batch []honeyant.ChunkID
	var failure error
	moveBatch := func() error {
		var moves errgroup.Group
		for _, id := range batch {
			moves.Go(func() error { return t.move(ctx, id) })
		}
		if err := moves.Wait(); err != nil && !changed(err) {
			failure = err
		}
		batch = batch[:0]
		return p.Wait(ctx)
	}
	err := t.s.chunks(ctx, meta.ListChunks{}, func(c meta.ChunkInfo) (err error) {
		switch tierActionOf(&c, time.Now()) {
		case tierMark:
			if unmarked = append(unmarked, c.ID); len(unmarked) == meta.MaxMarked {
				err, unmarked = t.mark(ctx, meta.MarkRead, unmarked...), nil
			}
		case tierOffload, tierRecall:
			if t.s.o.Buckets.Failure(c.Policy.Tier) != nil {
				break
			}
			if batch = append(batch, c.ID); len(batch) == healParallel {
				err = moveBatch()
			}
		}
		return err
	})
	if err == nil {
		err = errors.Join(t.mark(ctx, meta.MarkRead, unmarked...), moveBatch())
	}
	return false, errors.Join(err, failure)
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
		return h.mend(ctx, task{id: id}).err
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
