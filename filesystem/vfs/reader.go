package vfs

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/extents"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/readcache"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/chunk"
)

// reader is the read path. It takes a file's bytes from the write buffer, its cached extents and
// the chunks. It is safe for concurrent use.
type reader struct {
	o      *Options
	state  *metacache.State
	cache  *readcache.Cache
	loader *loader
	missed chunk.NearbyReads // by ReadAround
}

// maxRefetch is how often a read fetches the extents again because chunks are gone (rule 25).
const maxRefetch = 3

// maxOvertaken is how many useless replies a read accepts before it suspects its cached version,
// rather than the replies, of being wrong.
const maxOvertaken = 64

// read fills p from the file at off. If ahead is nil, it does not read ahead.
func (rd *reader) read(ctx context.Context, in *inode, ahead *readaheadWindow, p []byte, off int64) (int, error) {
	var pieces []extents.Piece
	asked := false // the leader was just asked, so the cached state is fresh enough
	for refetched, fetched := 0, 0; ; {
		in.mu.Lock()
		n, left, missing := in.plan(p, off, pieces[:0], asked)
		version, size := in.attr.Version, in.attr.Size
		in.mu.Unlock()
		pieces = left
		if missing.from < missing.to {
			if _, err := in.fetch(ctx, "volume.Read", missing.from, 0); err != nil {
				return 0, err
			}
			asked = true
			if fetched++; fetched%maxOvertaken == 0 {
				in.unlearn()
			}
			continue
		}
		if refetched == 0 {
			rd.readAhead(in, ahead, off, n)
			rd.loader.loadPackNeighbours(size, pieces)
			if off == 0 && n > 0 && ahead != nil && size > meta.SmallFile {
				rd.loader.loadStarts(rd.state.FilesAfter(in.ino, rd.loader.startsAhead(n)), n)
			}
		}
		err := rd.loader.fillAll(ctx, pieces)
		if err == nil {
			return n, nil
		}
		switch honeyant.KindOf(err) {
		case honeyant.Stale, honeyant.NotExist:
			if refetched++; refetched > maxRefetch {
				return 0, honeyant.E("volume.Read", honeyant.Unavailable, in.object(), err)
			}
		case honeyant.Unavailable: // a node may be restarting; newer extents may list another
			if ctx.Err() != nil {
				return 0, err
			}
		default:
			return 0, err
		}
		rd.state.ForgetContents(in.ino)
		rd.state.ForgetExtents(ctx, in.ino)
		in.mu.Lock()
		if in.attr.Version == version {
			in.ext.Reset()
		}
		in.mu.Unlock()
	}
}

// plan copies into p what needs no I/O: uncommitted bytes, holes and inline data. It returns the
// total length of the read, and the pieces that must come from chunks. If missing is not empty, the
// caller must fetch those extents first. in.mu is held.
func (in *inode) plan(p []byte, off int64, pieces []extents.Piece, asked bool) (n int, left []extents.Piece, missing span) {
	var one [4]span
	gaps := append(one[:0], span{off, off + int64(len(p))})
	gaps = copyOver(in.dirty, p, off, gaps)
	// Newest first: later writebacks override earlier ones.
	for i := len(in.queue.list) - 1; i >= 0; i-- {
		gaps = copyOver(in.queue.list[i].runs, p, off, gaps)
	}
	if len(gaps) == 0 {
		return len(p), pieces, span{}
	}
	if !asked && !in.fresh() {
		return 0, pieces, span{off, off + int64(len(p))}
	}
	end := in.size()
	if off >= end {
		return 0, pieces, span{}
	}
	n = int(min(int64(len(p)), end-off))
	committed := int64(in.attr.Size)
	for _, g := range gaps {
		g.to = min(g.to, off+int64(n))
		if g.from >= g.to {
			continue
		}
		if g.to > committed {
			from := max(g.from, committed)
			clear(p[from-off : g.to-off])
			g.to = from
			if g.from >= g.to {
				continue
			}
		}
		if known := in.ext.KnownFrom(g.from); known < g.to {
			return n, pieces, span{known, g.to}
		}
		pieces = in.ext.Resolve(p, off, g.from, g.to, pieces)
	}
	return n, pieces, span{}
}

// readAhead starts loading what a sequential reader will want soon.
func (rd *reader) readAhead(in *inode, ahead *readaheadWindow, off int64, n int) {
	if ahead == nil {
		return
	}
	from, to := ahead.Step(off, n, rd.o.ReadMemory*3/4)
	if from >= to {
		return
	}
	in.mu.Lock()
	to = min(to, int64(in.attr.Size), in.ext.KnownFrom(from))
	var one [8]extents.Part
	parts := in.ext.ChunksOf(from, to, one[:0])
	in.mu.Unlock()
	for _, p := range parts {
		// If the cache is full, load the rest later.
		if upto := rd.loader.load(p.Ref, int(p.Off), int(p.Off+p.Length)); upto < int(p.Off+p.Length) {
			to = p.At + max(0, int64(upto)-int64(p.Off))
			break
		}
	}
	ahead.Reached(to)
}

// around returns the range of the file that shares a frame with [off, off+n). It is empty if
// ReadAround should not read ahead.
func (rd *reader) around(in *inode, ahead *readaheadWindow, off int64, n int) span {
	in.mu.Lock()
	defer in.mu.Unlock()
	want := span{off, min(off+int64(n), int64(in.attr.Size))}
	if off < 0 || want.from >= want.to || len(in.dirty) > 0 || len(in.queue.list) > 0 || !in.fresh() || in.ext.KnownFrom(off) < want.to || ahead.GoesOn(off) {
		return span{}
	}
	var one [2]extents.Part
	parts := in.ext.ChunksOf(want.from, want.to, one[:0])
	if len(parts) != 1 || parts[0].At != want.from || int64(parts[0].Length) != want.to-want.from {
		return span{}
	}
	p := parts[0]
	first := p.Off / honeyant.FrameSize * honeyant.FrameSize
	if p.Off+p.Length > first+honeyant.FrameSize || rd.cache.Has(p.Ref.ID, int(p.Off)) {
		return span{}
	}
	again := rd.missed.Note(p.Ref.ID, p.Off)
	if !again && off > 0 { // whoever reads a file's start mostly reads on
		return span{}
	}
	e, _ := in.ext.At(off) // parts shows that the extent exists
	frame := span{off - int64(p.Off-first), off - int64(p.Off-first) + honeyant.FrameSize}
	return span{max(frame.from, int64(e.Offset), 0), min(frame.to, int64(e.End()), int64(in.attr.Size))}
}

// span is a range of file offsets [from, to).
type span struct{ from, to int64 }

// copyOver copies the bytes of rs that lie within spans into p, which starts at file offset base.
// It returns the parts of spans that rs does not cover.
func copyOver(rs DirtyRuns, p []byte, base int64, spans []span) []span {
	if len(rs) == 0 || len(spans) == 0 {
		return spans
	}
	var left []span
	for _, s := range spans {
		for i := rs.After(s.from); i < len(rs) && rs[i].Off < s.to; i++ {
			r := rs[i]
			if r.Off > s.from {
				left = append(left, span{s.from, r.Off})
				s.from = r.Off
			}
			upto := min(s.to, r.End())
			copy(p[s.from-base:upto-base], r.Bytes()[s.from-r.Off:])
			s.from = upto
		}
		if s.from < s.to {
			left = append(left, s)
		}
	}
	return left
}
