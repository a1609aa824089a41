package vfs

import (
	"bytes"
	"context"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/buffers"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/wait"
)

// uploader turns writebacks into chunks and extents. It is safe for concurrent use.
type uploader struct {
	o       *Options
	bg      *background
	link    *session.Link
	placer  *placer
	giveWay func(*writeback) // see closer.giveWay
	// Buffers for packing small runs into one chunk. They are separate from the pool of written
	// bytes, so that a writeback never waits for a writer.
	packs   *buffers.Spare
	packMax int
}

// maxPack is the largest size in bytes of a chunk of packed runs.
const maxPack = 1 << 20

func newUploader(o *Options, bg *background, link *session.Link, pl *placer) *uploader {
	packMax := int(min(maxPack, buffers.ClassSize(buffers.FitClass(o.WriteMemory/8))))
	return &uploader{o: o, bg: bg, link: link, placer: pl, packs: buffers.NewSpare(maxPacking, packMax), packMax: packMax}
}

// run uploads the writeback's chunks, several at a time, then commits it when its turn comes.
func (up *uploader) run(w *writeback) {
	up.giveWay(w)
	s, err := up.link.Live(up.bg.ctx) // waits for a new session if the last one died
	if err == nil {
		err = up.store(w, s)
	}
	w.uploadDone(up.bg.ctx, err)
}

// uploadPause is the time between two attempts to upload a writeback.
const uploadPause = time.Second

// passing reports whether an upload failed only because other machines did not answer.
func passing(err error) bool {
	return err != nil && honeyant.KindOf(fault(context.Background(), "", "", err)) == honeyant.Unavailable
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

// upload puts the bytes into stores and fills in chunks and extents.
func (up *uploader) upload(ctx context.Context, w *writeback) error {
	if w.inline() {
		w.putInline()
		return nil
	}
	l, err := up.placer.laneOf(ctx, w.in)
	if err != nil {
		return err
	}
	w.follow(l)
	loads := w.plan(up.packMax)
	w.chunks = make([]honeyant.ChunkRef, len(loads))
	extents := make([][]honeyant.Extent, len(loads))
	errs := make([]error, len(loads))
	var wg sync.WaitGroup
	for i := range loads {
		put := func() { w.chunks[i], extents[i], errs[i] = up.putChunk(ctx, w, l, loads[i]) }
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
func (up *uploader) putChunk(ctx context.Context, w *writeback, l *lane, c plannedChunk) (honeyant.ChunkRef, []honeyant.Extent, error) {
	runs := w.runs[c.from : c.to+1]
	ref, err := up.putRuns(ctx, w.session, l, runs, nil)
	if err != nil {
		return honeyant.ChunkRef{}, nil, err
	}
	return ref, runs.Extents(ref.ID, 0), nil
}

// putRuns stores the concatenated bytes of runs in a new chunk. It passes them to stored, if that
// is not nil.
func (up *uploader) putRuns(ctx context.Context, s *session.Session, l *lane, runs []*DirtyRun, stored func(honeyant.ChunkID, []byte)) (honeyant.ChunkRef, error) {
	if err := l.uploads.Take(ctx); err != nil {
		return honeyant.ChunkRef{}, err
	}
	defer l.uploads.Give()
	data := runs[0].Bytes()
	if len(runs) > 1 {
		if err := l.packs.Take(ctx); err != nil {
			return honeyant.ChunkRef{}, err
		}
		defer l.packs.Give()
		pack := up.packs.Try() // if other lanes have them all, append allocates
		if pack != nil {
			defer up.packs.Give(pack)
		}
		data = pack[:0]
		for _, r := range runs {
			data = append(data, r.Bytes()...)
		}
	}
	id := s.NewChunk()
	ref, err := up.placer.storeIn(ctx, l, id, data)
	if err != nil {
		s.Settle(id)
		return honeyant.ChunkRef{}, err
	}
	if stored != nil {
		stored(id, data)
	}
	return ref, nil
}

// store puts the writeback into new chunks of a session. It waits out any outage, in attempts of
// Options.Deadline.
func (up *uploader) store(w *writeback, s *session.Session) error {
	w.storing.Store(true)
	defer w.storing.Store(false)
	for {
		for _, c := range w.chunks {
			w.session.Settle(c.ID)
		}
		w.session, w.chunks, w.extents = s, nil, nil
		ctx, cancel := context.WithTimeoutCause(up.bg.ctx, up.o.Deadline, session.ErrDeadline)
		err := up.upload(ctx, w)
		cancel()
		if !passing(err) || !w.wanted() {
			return err
		}
		up.noteStuck(w, err)
		if wait.For(up.bg.ctx, uploadPause) != nil {
			return err
		}
	}
}

// noteStuck lets a writeback hold up only its own file. Smaller chunks may get through.
func (up *uploader) noteStuck(w *writeback, cause error) {
	w.in.mu.Lock()
	defer w.in.mu.Unlock()
	if !w.stuck {
		up.o.Log.Warn("cannot store written bytes yet; retrying", "inode", uint64(w.in.ino), "bytes", w.bytes, "error", cause)
	}
	w.stuck = true
	w.in.noteContent()
	w.leaveBacklog()
}
