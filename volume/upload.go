package volume

import (
	"bytes"
	"context"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/util/turn"
	"github.com/honeyant/honeyant/volume/buffers"
	"github.com/honeyant/honeyant/volume/session"
)

// uploader turns writebacks into chunks and extents. It is safe for concurrent use.
type uploader struct {
	o       *Options
	bg      *background
	link    *session.Link
	placer  *placer
	uploads turn.Turn
	// Buffers for packing small runs into one chunk. They are separate from the pool of written
	// bytes, so that a writeback never waits for a writer.
	packs   *buffers.Spare
	packMax int
}

const (
	// maxUploads limits the concurrent chunk uploads.
	maxUploads = 16
	// maxPack is the largest size in bytes of a chunk of packed runs.
	maxPack = 1 << 20
	// maxPacking limits the packs in flight.
	maxPacking = 2
)

func newUploader(o *Options, bg *background, link *session.Link, pl *placer) *uploader {
	packMax := int(min(maxPack, buffers.ClassSize(buffers.FitClass(o.WriteMemory/8))))
	return &uploader{o: o, bg: bg, link: link, placer: pl, uploads: turn.New(maxUploads), packs: buffers.NewSpare(maxPacking, packMax), packMax: packMax}
}

// run uploads the writeback's chunks, several at a time, then commits it when its turn comes.
func (up *uploader) run(w *writeback) {
	ctx, cancel := context.WithTimeoutCause(up.bg.ctx, up.o.Deadline, session.ErrDeadline)
	defer cancel()
	s, err := up.link.Live(ctx) // waits for a new session if the last one died
	if err == nil {
		w.session = s
		err = up.upload(ctx, w)
	}
	w.uploadDone(ctx, err)
}

// plannedChunk is the content of one chunk: a single run, or several packed together.
type plannedChunk struct {
	from, to int // indexes of the first and the last run
	bytes    int
}

// plan divides the writeback into chunks. A large run gets its own, and small ones are packed.
func (w *writeback) plan(packMax int) []plannedChunk {
	var all []plannedChunk
	for i, r := range w.runs {
		if n := len(all); n > 0 && !w.ownChunk(i, packMax) && !w.ownChunk(all[n-1].to, packMax) && all[n-1].bytes+r.N <= packMax {
			all[n-1].to, all[n-1].bytes = i, all[n-1].bytes+r.N
			continue
		}
		all = append(all, plannedChunk{from: i, to: i, bytes: r.N})
	}
	return all
}

// ownChunk reports whether run i is a chunk of its own.
func (w *writeback) ownChunk(i, packMax int) bool { return w.runs[i].N > packMax/2 }

// inline reports whether the writeback needs no chunk.
func (w *writeback) inline() bool { return w.runs.End() <= honeyant.InlineLimit }

// upload puts the bytes into stores and fills in chunks and extents.
func (up *uploader) upload(ctx context.Context, w *writeback) error {
	if w.inline() {
		w.putInline()
		return nil
	}
	loads := w.plan(up.packMax)
	w.chunks = make([]honeyant.ChunkRef, len(loads))
	extents := make([][]honeyant.Extent, len(loads))
	errs := make([]error, len(loads))
	var wg sync.WaitGroup
	for i := range loads {
		put := func() { w.chunks[i], extents[i], errs[i] = up.putChunk(ctx, w, loads[i]) }
		if i == len(loads)-1 {
			put() // the last one, usually the only one, needs no goroutine
			break
		}
		wg.Go(put)
	}
	wg.Wait()
	for i, err := range errs {
		if err != nil {
			return err
		}
		w.extents = append(w.extents, extents[i]...)
	}
	return nil
}

// putInline turns the bytes into inline extents, which are stored in the metadata.
func (w *writeback) putInline() {
	for _, r := range w.runs {
		w.extents = append(w.extents, honeyant.Extent{Offset: uint64(r.Off), Length: uint32(r.N), Inline: bytes.Clone(r.Bytes())})
	}
}

// putChunk assembles and stores one planned chunk.
func (up *uploader) putChunk(ctx context.Context, w *writeback, l plannedChunk) (honeyant.ChunkRef, []honeyant.Extent, error) {
	if err := up.uploads.Take(ctx); err != nil {
		return honeyant.ChunkRef{}, nil, err
	}
	defer up.uploads.Give()
	id := w.session.NewChunk()
	data := w.runs[l.from].Bytes()
	if l.to > l.from {
		pack, err := up.packs.Take(ctx)
		if err != nil {
			w.session.Settle(id)
			return honeyant.ChunkRef{}, nil, err
		}
		defer up.packs.Give(pack)
		data = pack[:0]
	}
	if l.to > l.from {
		for _, r := range w.runs[l.from : l.to+1] {
			data = append(data, r.Bytes()...)
		}
	}
	extents := w.runs[l.from:l.to+1].Extents(id, 0)
	ref, err := up.placer.store(ctx, w.in, id, data)
	if err != nil {
		w.session.Settle(id)
	}
	return ref, extents, err
}

// uploadAgain stores the writeback in new chunks, after its commit was refused.
func (up *uploader) uploadAgain(ctx context.Context, w *writeback) error {
	for _, c := range w.chunks {
		w.session.Settle(c.ID)
	}
	w.chunks, w.extents = nil, nil
	return up.upload(ctx, w)
}
