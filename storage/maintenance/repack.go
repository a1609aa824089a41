package maintenance

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// A chunk cannot change, and lives as long as any extent uses it. So deleted small files and
// overwritten ranges leave sparse chunks, which waste space. This file decides which of them to
// rewrite and when; repack_move.go does it (J6).
//
// The job keeps no state that must last. The metadata list the sparse chunks, and an interrupted
// rewrite leaves only a new chunk that no extent uses.

// Data reads and writes the bytes of chunks; replica.Client implements it. Safe for concurrent use.
type Data interface {
	// Read fills p with the chunk's bytes from off on, verified.
	Read(ctx context.Context, ref honeyant.ChunkRef, p []byte, off uint32) error
	// Write puts data (read only until it returns) into all targets; for each one that fails, next
	// names another. The answer lists the stores that hold the chunk on stable storage: perhaps
	// fewer than targets, but at least one.
	Write(ctx context.Context, id honeyant.ChunkID, data []byte, targets []honeyant.StoreID,
		next func(bad []honeyant.StoreID) (honeyant.StoreID, bool)) (honeyant.ChunkRef, error)
}

// repacker is the job that moves the used bytes of sparse chunks into new chunks.
type repacker struct {
	packWriter
	seen    *sightings[sparse]
	left    PackState // the sparse chunks that this pass has seen and not rewritten
	indexed bool      // nothing from before level 4 is left to index
	none    uint64    // Options.Applied when no chunk was sparse
}

// sparse is what the job remembers of a sparse chunk.
type sparse struct {
	unused   int64     // as last listed
	changed  time.Time // when that was first seen
	measured time.Time
	rest     time.Time // not to be tried before
	wait     time.Duration
}

const (
	repackKept = 1 << 14 // sparse chunks remembered; further ones do not wait
	// A new chunk takes from at most repackAtOnce old ones. As many are found by one scan if they
	// do not list their extents. At most repackExtents extents are remembered.
	repackAtOnce  = 256
	repackExtents = 16 << 10

	repackRestFirst = time.Minute // a chunk that could not be rewritten rests for so long,
	repackRestMost  = time.Hour   // twice as long each time, up to this
)

// PackState is what is known of sparse chunks.
type PackState struct {
	Sparse      uint64 // chunks that are worth a rewrite
	SparseBytes uint64 // of these chunks, used by no extent: one copy counted
	Rewritten   uint64 // chunks rewritten under this leader
	Freed       uint64 // bytes of them that nothing used: one copy counted
	Stuck       string // why some cannot be rewritten
}

// less takes rewritten chunks off the counts.
func (s *PackState) less(chunks, bytes uint64) {
	s.Sparse -= min(s.Sparse, chunks)
	s.SparseBytes -= min(s.SparseBytes, bytes)
}

// step goes through the list of sparse chunks once, and rewrites those whose time has come.
func (r *repacker) step(ctx context.Context, p *worker.Pace) (bool, error) {
	m := r.s.o.Map()
	applied := r.s.applied()
	if m == nil || r.s.o.Data == nil || applied != 0 && applied == r.none && r.indexed {
		return false, nil
	}
	if !r.indexed {
		reply, err := meta.Do(ctx, r.s.o.Meta, &meta.IndexExtents{Volume: r.s.o.Volume})
		r.indexed = err == nil && !reply.More
		if !r.indexed {
			p.Progress("indexing the extents of an earlier version", 0, 0)
			return err == nil, err
		}
	}
	r.seen.begin()
	r.left = PackState{}
	failed := map[honeyant.Ino]bool{} // policies
	for list := (meta.ListChunks{Volume: r.s.o.Volume, Sparse: true}); ; {
		page, err := meta.Do(ctx, r.s.o.Meta, &list)
		if err == nil {
			err = r.measure(ctx, page)
		}
		if err != nil {
			return false, err
		}
		if err := r.rewriteAll(ctx, p, r.note(page), failed); err != nil {
			return false, err
		}
		if page.EOF || len(page.Chunks) == 0 {
			break
		}
		list.After = page.Chunks[len(page.Chunks)-1].ID
		if err := p.Wait(ctx); err != nil {
			return false, err
		}
	}
	r.seen.end()
	if len(r.seen.of) == 0 {
		r.none = applied
	}
	r.s.update(func(st *State) {
		st.Packs.Sparse = r.left.Sparse
		st.Packs.SparseBytes = r.left.SparseBytes
		if r.left.Sparse == 0 {
			st.Packs.Stuck = ""
		}
	})
	return false, nil
}

// measure measures the shared chunks of a page that have changed, so that the next pass can judge
// them. One that keeps changing is measured four times in SparseDelay.
func (r *repacker) measure(ctx context.Context, page *meta.ChunksReply) error {
	var changed []honeyant.ChunkID
	for i, c := range page.Chunks {
		if page.Uses[i].Use != record.UseChanged {
			continue
		}
		if one := r.seen.see(c.ID, time.Now()); one == nil {
			changed = append(changed, c.ID)
		} else if time.Since(one.notes.measured) >= r.s.o.SparseDelay/4 {
			changed = append(changed, c.ID)
			one.notes.measured = time.Now()
		}
	}
	for len(changed) > 0 {
		reply, err := meta.Do(ctx, r.s.o.Meta, &meta.MeasureChunks{Volume: r.s.o.Volume, Chunks: changed[:min(len(changed), meta.MaxMeasured)]})
		if err != nil {
			return err
		}
		changed = changed[reply.Done:]
	}
	return nil
}

// note counts the sparse chunks of a page, and returns those that are due. A chunk that is still
// being overwritten waits until half of it is unused: a copy would soon be sparse again.
func (r *repacker) note(page *meta.ChunksReply) (due []sparseChunk) {
	m := r.s.o.Map()
	if m == nil {
		return nil
	}
	now := time.Now()
	delay := r.s.delay(m, r.s.o.SparseDelay)
	for i, c := range page.Chunks {
		use := page.Uses[i]
		one := r.seen.see(c.ID, now)
		if !record.Wasteful(use.Waste, c.Sum.Length) {
			continue // it waits to be measured
		}
		r.left.Sparse++
		r.left.SparseBytes += use.Waste
		if one != nil {
			n := &one.notes
			if n.changed.IsZero() || n.unused != use.Unused {
				n.unused = use.Unused
				n.changed = now
			}
			since := n.changed
			if 2*use.Waste > uint64(c.Sum.Length) {
				since = one.since
			}
			if now.Sub(since) < delay || now.Before(n.rest) {
				continue
			}
		}
		if len(c.Also) == 0 { // else a new chunk would satisfy only one of its policies at first
			due = append(due, sparseChunk{c, use})
		}
	}
	return due
}

// sparseChunk is a chunk that is to be rewritten.
type sparseChunk struct {
	meta.ChunkInfo
	use meta.ChunkUse
}

// rewriteAll rewrites the chunks that are settled. The emptiest come first, because they make room
// for the others. A policy that has failed, perhaps on a full pinned store, holds up no other.
func (r *repacker) rewriteAll(ctx context.Context, p *worker.Pace, due []sparseChunk, failed map[honeyant.Ino]bool) error {
	if len(due) == 0 {
		return nil
	}
	unsettled, err := r.s.unsettled(ctx)
	if err != nil {
		return err
	}
	due = slices.DeleteFunc(due, func(c sparseChunk) bool { return unsettled(c.ID) })
	if m := r.s.o.Map(); m != nil && r.s.o.shortOfSpace(m) { // otherwise what was written together stays together
		slices.SortStableFunc(due, func(a, b sparseChunk) int {
			return cmp.Compare(b.use.Waste*uint64(a.Sum.Length), a.use.Waste*uint64(b.Sum.Length))
		})
	}
	for len(due) > 0 {
		p.Progress("rewriting sparse chunks", 0, uint64(len(due)))
		var batch []sparseChunk
		first := due[0]
		due = slices.DeleteFunc(due, func(c sparseChunk) bool { // a new chunk has a single policy
			fits := c.PolicyAt == first.PolicyAt && c.Policy.Equal(first.Policy) && len(batch) < repackAtOnce
			if fits {
				batch = append(batch, c)
			}
			return fits
		})
		if failed[first.PolicyAt] {
			continue
		}
		if err := r.rewrite(ctx, p, batch); ctx.Err() != nil {
			return err
		} else if err != nil {
			failed[first.PolicyAt] = true
			r.s.update(func(st *State) { st.Packs.Stuck = honeyant.Plain(err) })
		}
	}
	return nil
}

// rest leaves a chunk alone for a while, longer each time.
func (r *repacker) rest(id honeyant.ChunkID) {
	if one := r.seen.of[id]; one != nil {
		n := &one.notes
		n.wait = wait.Next(n.wait, repackRestFirst, repackRestMost)
		n.rest = time.Now().Add(n.wait)
	}
}
