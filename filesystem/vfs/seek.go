package vfs

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// Seek finds the next data or hole at or after off, like lseek(2) with SEEK_DATA or SEEK_HOLE. It
// returns NoDevice at or beyond the end of the file.
func (f *File) Seek(ctx context.Context, off int64, hole bool) (int64, error) {
	if off < 0 || off >= honeyant.MaxFileSize {
		return 0, honeyant.E(seekName, honeyant.NoDevice, f.object(), nil)
	}
	if err := f.v.writer.flush(ctx, f.in, committed); err != nil {
		return 0, fault(ctx, seekName, f.object(), err)
	}
	at, err := f.in.seek(ctx, off, hole)
	if err == nil {
		err = f.checkRead(ctx)
	}
	if err != nil {
		return 0, err
	}
	if at == notFound {
		return 0, honeyant.E(seekName, honeyant.NoDevice, f.object(), nil)
	}
	return at, nil
}

const (
	notFound    = -1 // instead of an offset
	seekName    = "volume.Seek"
	seekExtents = 1024 // per request; the most that a reply has
)

// seek answers from the cached extents while a lease proves them. It fetches more of them once,
// also for the next seeks. If those do not reach the answer, the leader searches.
func (in *inode) seek(ctx context.Context, off int64, hole bool) (int64, error) {
	at, known, limit := off, false, uint32(openExtents) // without a lease they serve only this call
	if in.leased() {
		at, known = in.seekCached(off, hole)
		limit = seekExtents
	}
	if !known && !meta.IsLinked(in.ino) {
		if _, err := in.fetch(ctx, seekName, at, limit); err != nil {
			return 0, err
		}
		at, known = in.seekCached(off, hole)
	}
	if known {
		return at, nil
	}
	r, err := ask(ctx, in.t.client, seekName, &meta.Seek{Volume: in.t.o.Volume, Ino: in.ino, Offset: uint64(off), Hole: hole})
	if err != nil {
		return 0, err
	}
	return int64(r.Offset), nil
}

// leased reports whether a lease proves the cached state. Unlike fresh, it accepts no age.
func (in *inode) leased() bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.current() || in.known && in.t.state.SharedAt(in.ino, in.attr.Version)
}

// seekCached returns the offset that it finds, or notFound. If the answer is not known, it returns
// the offset from which extents are missing.
func (in *inode) seekCached(off int64, hole bool) (at int64, known bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	size, until := int64(in.attr.Size), in.ext.KnownFrom(off)
	switch {
	case !in.known:
		return off, false
	case off >= size:
		return notFound, true
	}
	e, any := in.ext.At(off)
	at = off
	switch {
	case hole:
		for any && int64(e.Offset) <= at && at < until {
			at = int64(e.End())
			e, any = in.ext.At(at)
		}
	case any:
		at = max(off, int64(e.Offset))
	default:
		at = size
	}
	switch {
	case at >= until && until < size:
		return until, false
	case at >= size && !hole:
		return notFound, true
	}
	return min(at, size), true
}
