package maintenance

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/backup"
)

// reclaimer deletes the chunks that no extent refers to any more.
type reclaimer struct {
	s        *Service
	seen     *sightings[deadChunk]
	noneDead uint64 // Options.Applied when no chunk was dead
}

// deadChunk is what is noted of a dead chunk that waits.
type deadChunk struct {
	gone []honeyant.Replica // deleted already, while others could not be reached
}

const (
	reclaimPage = 1024
	// reclaimAtOnce chunks are deleted side by side, and then forgotten side by side. The stores
	// and the leader do many in one sync.
	reclaimAtOnce = 64
	reclaimKept   = 1 << 16 // dead chunks remembered
)

// step goes through the dead chunks once and deletes those whose time has come.
func (r *reclaimer) step(ctx context.Context, p *worker.Pace) (bool, error) {
	m, applied := r.s.o.Map(), r.s.applied()
	if m == nil || applied != 0 && applied == r.noneDead {
		return false, nil
	}
	r.seen.begin()
	r.s.keep.begin()
	var deleted, left int
	list := &meta.ListChunks{Volume: r.s.o.Volume, Dead: true, Limit: reclaimPage}
	for {
		page, err := meta.Do(ctx, r.s.o.Meta, list)
		if err != nil {
			return false, err
		}
		due, err := r.note(ctx, m, page)
		if err != nil {
			return false, err
		}
		n, err := r.page(ctx, p, m, due)
		deleted, left = deleted+n, left+len(page.Chunks)-n
		if err != nil {
			return false, err
		}
		if page.EOF || len(page.Chunks) == 0 {
			break
		}
		list.After = page.Chunks[len(page.Chunks)-1].ID
	}
	r.seen.end()
	if err := r.s.keep.end(ctx, m); err != nil {
		return false, err
	}
	if deleted+left == 0 {
		r.noneDead = applied
	}
	p.Count("deleted", uint64(deleted))
	p.Progress("dead chunks waiting", uint64(deleted), uint64(deleted+left))
	return false, nil
}

// note remembers dead chunks and answers those that are to be deleted now (J3, J11).
func (r *reclaimer) note(ctx context.Context, m *honeyant.Map, page *meta.ChunksReply) (due []meta.ChunkInfo, _ error) {
	delay := r.s.delay(m, r.s.o.DeadDelay)
	backups := sync.OnceValues(func() (*backup.List, error) { return backup.Summary(ctx, r.s.o.Meta) })
	for i, c := range page.Chunks {
		near := func(rep record.ReplicaInfo) bool { return !inFarZone(m, rep.Store) }
		if len(c.Replicas) > 0 && !slices.ContainsFunc(c.Replicas, near) {
			continue // it may wait for long, and must not take the place of another one
		}
		held, since, err := r.s.keep.holds(m, c.ID, page.Uses[i], backups)
		if err != nil {
			return nil, err
		}
		if held {
			continue // likewise
		}
		if one := r.seen.see(c.ID, since); one != nil && time.Since(one.since) >= delay && !r.s.far.holds(m, one.since) && one.notes.possible(m, &c) {
			due = append(due, c)
		}
	}
	return due, nil
}

// possible reports whether something can be done: a replica that can be reached, or none left.
func (o *deadChunk) possible(m *honeyant.Map, c *meta.ChunkInfo) bool {
	waiting := false
	for _, rep := range c.Replicas {
		if slices.Contains(o.gone, rep.Replica) || storeGone(m, rep.Store) || inFarZone(m, rep.Store) {
			continue
		}
		if m.StoreUp(rep.Store) {
			return true
		}
		waiting = true
	}
	return !waiting
}

func storeGone(m *honeyant.Map, id honeyant.StoreID) bool {
	s, known := m.Store(id)
	return !known || s.State == honeyant.StoreRemoved
}

// page deletes chunks, many at once, and answers how many are gone. One store that does not answer
// must not hold up the others: its chunks stay listed.
func (r *reclaimer) page(ctx context.Context, p *worker.Pace, m *honeyant.Map, due []meta.ChunkInfo) (gone int, err error) {
	for batch := range slices.Chunk(due, reclaimAtOnce) {
		deleted, errs := make([][]honeyant.Replica, len(batch)), make([]error, len(batch))
		var all sync.WaitGroup
		for i := range batch {
			body := &r.seen.of[batch[i].ID].notes
			all.Go(func() {
				defer worker.Catch(ctx, &errs[i])
				deleted[i], errs[i] = r.delete(ctx, m, &batch[i], body)
			})
		}
		all.Wait()
		for i := range batch {
			if errs[i] == nil {
				all.Go(func() {
					defer worker.Catch(ctx, &errs[i])
					errs[i] = r.forget(ctx, &batch[i], deleted[i])
				})
			}
		}
		all.Wait()
		for i, c := range batch {
			if errs[i] == nil {
				gone++
				delete(r.seen.of, c.ID)
			} else if ctx.Err() == nil {
				r.s.o.Log.Debug("a dead chunk stays for now", "chunk", c.ID, "error", errs[i])
			}
		}
		if err := cmp.Or(ctx.Err(), p.Wait(ctx)); err != nil {
			return gone, err
		}
	}
	return gone, nil
}

// delay shortens a time when space runs out, also for rewrites (rule 25).
func (s *Service) delay(m *honeyant.Map, usual time.Duration) time.Duration {
	if s.o.shortOfSpace(m) || time.Since(time.Unix(0, s.cramped.Load())) < reclaimTime {
		return usual / 10
	}
	return usual
}

func (o *Options) shortOfSpace(m *honeyant.Map) bool {
	return slices.ContainsFunc(o.Reserve.Hide(m).Stores, func(st honeyant.Store) bool {
		return st.State == honeyant.StoreActive && !st.Far && st.Capacity > 0 && st.Available < st.Capacity/20
	})
}

// delete removes the replicas of a dead chunk, and returns them. It fails if a store cannot be
// reached: the record stays until that is back. It leaves replicas in far zones alone (J10).
func (r *reclaimer) delete(ctx context.Context, m *honeyant.Map, c *meta.ChunkInfo, body *deadChunk) (deleted []honeyant.Replica, err error) {
	ctx, cancel := r.s.step(ctx)
	defer cancel()
	var problems []error
	for _, rep := range c.Replicas {
		switch {
		case slices.Contains(body.gone, rep.Replica), storeGone(m, rep.Store):
		case inFarZone(m, rep.Store):
			continue
		case !m.StoreUp(rep.Store):
			problems = append(problems, honeyant.E("maintenance.reclaim", honeyant.Unavailable, rep.Store.String(), nil))
			continue
		default:
			if err := r.s.remove(ctx, m, c.ID, rep.Replica); err != nil {
				problems = append(problems, err)
				continue
			}
			body.gone = append(body.gone, rep.Replica)
		}
		deleted = append(deleted, rep.Replica)
	}
	return deleted, errors.Join(problems...)
}

// forget takes deleted replicas out of a chunk's record, and removes that with the last one.
func (r *reclaimer) forget(ctx context.Context, c *meta.ChunkInfo, deleted []honeyant.Replica) error {
	ctx, cancel := r.s.step(ctx)
	defer cancel()
	if len(deleted) == len(c.Replicas) {
		_, err := meta.Do(ctx, r.s.o.Meta, &meta.ForgetChunk{Volume: r.s.o.Volume, Chunk: c.ID, Deleted: deleted})
		return err
	}
	for _, rep := range deleted {
		if _, err := meta.Do(ctx, r.s.o.Meta, &meta.DropEnd{Volume: r.s.o.Volume, Chunk: c.ID, Replica: rep}); err != nil {
			return err
		}
	}
	return nil
}
