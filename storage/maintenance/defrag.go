package maintenance

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// defragmenter rewrites the ranges of files that small writes have split into many extents (J6). It
// waits until a range is the same in two scans, because a busy one would only be split again. From
// level 4 on, a scan reads only the windows that writes have marked.
type defragmenter struct {
	packWriter
	last    defragPass
	changes uint64    // Options.Changes when that pass began
	next    time.Time // no scan before
}

// defragPass is the result of one scan.
type defragPass struct {
	seen    map[fragmented]bool // found, and not rewritten
	settled bool                // none of those can be rewritten until a file changes
	took    time.Duration       // without the rewrites

	busy meta.Window       // the last one in which there was work
	done []meta.WindowMark // to be removed
}

// fragmented identifies the state of a range. A write into it adds a chunk.
type fragmented struct {
	data   record.DataID
	offset uint64
	chunks uint64 // sum of the counters of its fragments' chunks
}

const (
	defragKept  = 1 << 14 // ranges remembered
	defragReads = 8       // in flight
	// Scans take at most one part in so many of the time.
	defragShare = 20
)

// step scans once, unless nothing has changed.
func (d *defragmenter) step(ctx context.Context, p *worker.Pace) (bool, error) {
	m := d.s.o.Map()
	if m == nil || d.s.o.Data == nil || d.s.o.Changes == nil || time.Now().Before(d.next) {
		return false, nil
	}
	scan := meta.FindFragments{Volume: d.s.o.Volume, Marked: true}
	changes := d.s.o.Changes() + d.s.applied() // measuring a chunk marks windows too
	if d.last.settled && changes == d.changes {
		return false, nil
	}
	pass := defragPass{seen: map[fragmented]bool{}, settled: true}
	for more := true; more; {
		page, took, err := d.find(ctx, scan)
		if pass.took += took; err == nil {
			err = d.unmark(ctx, &pass, page)
		}
		if err == nil && len(page.Found) > 0 {
			err = d.visit(ctx, p, &pass, scan, page)
		}
		if err != nil {
			return false, err
		}
		scan.From, scan.Offset, more = page.Next, page.Offset, !page.EOF
		if more {
			if err := p.Wait(ctx); err != nil {
				return false, err
			}
		}
	}
	d.last, d.changes, d.next = pass, changes, time.Now().Add(defragShare*pass.took)
	return false, nil
}

// unmark removes the marks of the windows that the scan has passed without finding work. It waits
// until it has many, or the scan ends.
func (d *defragmenter) unmark(ctx context.Context, pass *defragPass, page *meta.FragmentsReply) error {
	for _, mark := range page.Passed {
		if mark.Window != pass.busy {
			pass.done = append(pass.done, mark)
		}
	}
	if len(pass.done) == 0 || !page.EOF && len(pass.done) < meta.MaxWindows/2 {
		return nil
	}
	_, err := meta.Do(ctx, d.s.o.Meta, &meta.UnmarkWindows{Volume: d.s.o.Volume, Marks: pass.done})
	pass.done = nil
	return err
}

// visit rewrites the range that scan has found, if the last pass saw it in the same state.
// Otherwise it notes the range for the next pass. Half of the notes are kept for ranges that are
// known to be movable, so that those which snapshots share cannot crowd them out.
func (d *defragmenter) visit(ctx context.Context, p *worker.Pace, pass *defragPass, scan meta.FindFragments, found *meta.FragmentsReply) error {
	state := stateOf(found)
	calm, crowded, full := d.last.seen[state], len(pass.seen) >= defragKept/2, len(pass.seen) == defragKept
	movable, rewritten := true, false
	if calm || crowded && !full {
		scan.Movable = true
		r, took, err := d.find(ctx, scan)
		if err != nil {
			return err
		}
		movable = len(r.Found) > 0
		if rewritten = movable && calm && d.try(ctx, p, r); !rewritten {
			pass.took += took
		}
	}
	if movable {
		pass.busy = found.Found[0].Window()
	}
	if !rewritten && !full && (movable || !crowded) {
		pass.seen[state], pass.settled = true, pass.settled && !movable
	}
	return nil
}

func (d *defragmenter) find(ctx context.Context, op meta.FindFragments) (*meta.FragmentsReply, time.Duration, error) {
	began := time.Now()
	r, err := meta.Do(ctx, d.s.o.Meta, &op)
	return r, time.Since(began), err
}

func stateOf(r *meta.FragmentsReply) fragmented {
	state := fragmented{data: r.Found[0].Data, offset: r.Found[0].Offset}
	for _, e := range r.Found {
		state.chunks += e.Chunk.Counter()
	}
	return state
}

// try rewrites a range if that is safe now, and reports whether it did.
func (d *defragmenter) try(ctx context.Context, p *worker.Pace, r *meta.FragmentsReply) bool {
	m := d.s.o.Map()
	if m == nil || !allUp(m) {
		return false
	}
	unsettled, err := d.s.unsettled(ctx)
	if err != nil {
		return false
	}
	r.Found = slices.DeleteFunc(r.Found, func(e meta.PlacedExtent) bool { return unsettled(e.Chunk) })
	size := 0
	for _, e := range r.Found {
		size += int(e.Length)
	}
	if !r.Worthwhile() || d.awaitRoom(ctx, p, r.Policy, size) != nil {
		return false
	}
	p.Progress("merging the fragments of files", 0, 0)
	if err := d.rewrite(ctx, m, r); err != nil {
		d.s.o.Log.Debug("a range was not defragmented", "data", r.Found[0].Data, "offset", r.Found[0].Offset, "error", err)
		return false
	}
	d.s.o.Log.Debug("a range was defragmented", "data", r.Found[0].Data, "offset", r.Found[0].Offset, "extents", len(r.Found))
	p.Count("rewritten", 1)
	return true
}

// allUp reports whether every store is up. Otherwise missing copies come first.
func allUp(m *honeyant.Map) bool {
	return !slices.ContainsFunc(m.Stores, func(s honeyant.Store) bool { return s.Takes() && !s.Far && !s.IsBucket() && !m.StoreUp(s.ID) })
}

// rewrite copies the fragments into one chunk, in the order of their file, and merges them.
func (d *defragmenter) rewrite(ctx context.Context, m *honeyant.Map, r *meta.FragmentsReply) error {
	ctx, cancel := d.s.step(ctx)
	defer cancel()
	pack, size := &newPack{policy: r.Policy, policyAt: r.PolicyAt}, uint32(0)
	for _, e := range r.Found {
		pack.moves = append(pack.moves, meta.Move{PlacedExtent: e, To: size})
		size += e.Length
	}
	pack.data = make([]byte, size)
	reads, reading := errgroup.WithContext(ctx)
	reads.SetLimit(defragReads)
	for _, move := range pack.moves {
		ref := r.Chunks[slices.IndexFunc(r.Chunks, func(c honeyant.ChunkRef) bool { return c.ID == move.Chunk })]
		for _, r := range ref.Replicas {
			pack.follow(r.Store)
		}
		reads.Go(worker.Guard(ctx, func() error {
			return d.s.o.Data.Read(reading, ref, pack.data[move.To:][:move.Length], move.ChunkOffset)
		}))
	}
	if err := reads.Wait(); err != nil {
		return err
	}
	if _, err := d.move(ctx, m, pack); err != nil {
		return err
	}
	first, last := r.Found[0], r.Found[len(r.Found)-1]
	_, err := meta.Do(ctx, d.s.o.Meta, &meta.MergeExtents{Volume: d.s.o.Volume, Data: first.Data, From: first.Offset, To: last.Offset + uint64(last.Length)})
	return err
}
