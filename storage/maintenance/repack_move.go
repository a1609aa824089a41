package maintenance

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// A rewrite reads the used ranges of sparse chunks into a pack, stores that as a new chunk, and
// then points the extents at it. Files may change meanwhile. So each extent moves by
// compare-and-swap (meta.Repack), and an old chunk dies only with its last extent.

// A new chunk is full at repackSize. It is larger only if it comes from a single old one.
const repackSize = honeyant.ChunkSize / 2

// rewrite moves the used bytes of a batch of chunks, which all have the same policy.
func (r *repacker) rewrite(ctx context.Context, p *worker.Pace, batch []sparseChunk) error {
	var unlisted []honeyant.ChunkID
	for _, c := range batch {
		if c.use.Use == record.UseUnlisted {
			unlisted = append(unlisted, c.ID)
		}
	}
	scanned, err := r.find(ctx, p, unlisted)
	if err != nil {
		return err
	}
	pack := &newPack{policy: batch[0].Policy, policyAt: batch[0].PolicyAt}
	for i := range batch {
		c, found := &batch[i], scanned
		if c.use.Use != record.UseUnlisted {
			if found, err = r.find(ctx, p, []honeyant.ChunkID{c.ID}); err != nil {
				return err
			}
		}
		if extents := found[c.ID]; len(extents) > 0 {
			if err := r.add(ctx, p, pack, &c.ChunkInfo, extents); err != nil {
				return err
			}
		}
	}
	return r.finish(ctx, p, pack)
}

// add puts what is used of a chunk into the pack. It first stores a pack that is full.
func (r *repacker) add(ctx context.Context, p *worker.Pace, pack *newPack, c *meta.ChunkInfo, extents []meta.PlacedExtent) error {
	parts := usedParts(extents)
	used := 0
	for _, part := range parts {
		used += int(part.to - part.from)
	}
	if !record.Wasteful(uint64(max(0, int(c.Sum.Length)-used)), c.Sum.Length) { // it has new extents
		r.rest(c.ID)
		return nil
	}
	if size := len(pack.data) + used; size > repackSize || len(pack.moves) > repackExtents || !r.fits(pack.policy, size) {
		if err := r.finish(ctx, p, pack); err != nil {
			return err
		}
		if err := r.awaitRoom(ctx, p, pack.policy, used); err != nil {
			return err
		}
	}
	if err := r.gather(ctx, pack, c, extents, parts); ctx.Err() != nil {
		return context.Cause(ctx)
	} else if err != nil {
		r.rest(c.ID)
		r.s.o.Log.Debug("a sparse chunk was not read", "chunk", c.ID, "error", err)
	}
	return nil
}

// find gathers the extents that refer to chunks. If they are too many to remember, it goes on with
// fewer chunks.
func (r *repacker) find(ctx context.Context, p *worker.Pace, ids []honeyant.ChunkID) (map[honeyant.ChunkID][]meta.PlacedExtent, error) {
	scan := &meta.FindExtents{Volume: r.s.o.Volume, Chunks: ids}
	found, n := map[honeyant.ChunkID][]meta.PlacedExtent{}, 0
	for len(scan.Chunks) > 0 {
		page, err := meta.Do(ctx, r.s.o.Meta, scan)
		if err != nil {
			return nil, err
		}
		for _, e := range page.Found {
			found[e.Chunk] = append(found[e.Chunk], e)
		}
		n += len(page.Found)
		for n > repackExtents {
			last := scan.Chunks[len(scan.Chunks)-1]
			n -= len(found[last])
			delete(found, last)
			scan.Chunks = scan.Chunks[:len(scan.Chunks)-1]
			if len(scan.Chunks) == 0 {
				r.rest(last) // this chunk alone has too many extents
			}
		}
		if page.EOF {
			break
		}
		scan.From = page.Next
		scan.Offset = page.Offset
		if err := p.Wait(ctx); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// part is a range of a chunk.
type part struct{ from, to uint32 }

// usedParts sorts extents of one chunk by where they lie in it, and joins them to the ranges that
// they use.
func usedParts(extents []meta.PlacedExtent) (parts []part) {
	slices.SortFunc(extents, func(a, b meta.PlacedExtent) int { return cmp.Compare(a.ChunkOffset, b.ChunkOffset) })
	for _, e := range extents {
		from, to := e.ChunkOffset, e.ChunkOffset+e.Length
		if n := len(parts); n > 0 && from <= parts[n-1].to {
			parts[n-1].to = max(parts[n-1].to, to)
		} else {
			parts = append(parts, part{from, to})
		}
	}
	return parts
}

// gather reads what is used of a chunk to the end of the pack. After an error the pack is as
// before.
func (r *repacker) gather(ctx context.Context, pack *newPack, c *meta.ChunkInfo, extents []meta.PlacedExtent, parts []part) error {
	ctx, cancel := r.s.step(ctx)
	defer cancel()
	m := r.s.o.Map()
	if m == nil {
		return errNoMap
	}
	v := judge(m, c)
	if v.lost() {
		return honeyant.E("maintenance.repack", honeyant.Unavailable, c.ID.String(), errors.New("no copy can be read now"))
	}
	ref := v.ref(c)
	data := pack.data
	moves := make([]meta.Move, 0, len(extents))
	for len(parts) > 0 {
		n := 1 // a store reads whole frames, so the gaps within them come along
		for n < len(parts) && parts[n].from-parts[n-1].to < honeyant.FrameSize {
			n++
		}
		from, size := parts[0].from, int(parts[n-1].to-parts[0].from)
		data = slices.Grow(data, size)
		run := data[len(data):][:size]
		if err := r.s.o.Data.Read(ctx, ref, run, from); err != nil {
			return err
		}
		for _, part := range parts[:n] {
			for ; len(extents) > 0 && extents[0].ChunkOffset < part.to; extents = extents[1:] {
				moves = append(moves, meta.Move{PlacedExtent: extents[0], To: uint32(len(data)) + extents[0].ChunkOffset - part.from})
			}
			data = append(data, run[part.from-from:part.to-from]...)
		}
		parts = parts[n:]
	}
	pack.data = data
	pack.moves = append(pack.moves, moves...)
	pack.from = append(pack.from, *c)
	for _, r := range v.sources {
		pack.follow(r.Store)
	}
	return nil
}

var errNoMap = honeyant.E("maintenance.repack", honeyant.Unavailable, "", errors.New("no cluster map"))

// finish stores a pack, commits it, and empties it for the next one.
func (r *repacker) finish(ctx context.Context, p *worker.Pace, pack *newPack) error {
	defer func() {
		pack.data = pack.data[:0]
		pack.moves = nil
		pack.from = nil
		pack.buckets = nil
	}()
	if len(pack.moves) == 0 {
		return nil
	}
	m := r.s.o.Map()
	if m == nil {
		return errNoMap
	}
	moved, err := r.move(ctx, m, pack)
	freed := -int64(len(pack.data))
	for _, c := range pack.from {
		r.rest(c.ID) // extents that did not move are tried again later
		freed += int64(c.Sum.Length)
	}
	if err != nil {
		return err
	}
	emptied := uint64(0)
	if moved == len(pack.moves) {
		emptied = uint64(len(pack.from))
	}
	p.Count("rewritten", emptied)
	r.s.update(func(st *State) {
		st.Packs.Stuck = ""
		if emptied > 0 {
			r.left.less(emptied, uint64(max(0, freed)))
			st.Packs.less(emptied, uint64(max(0, freed)))
			st.Packs.Rewritten += emptied
			st.Packs.Freed += uint64(max(0, freed))
		}
	})
	return p.Wait(ctx)
}
