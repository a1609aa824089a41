// This file holds the ranges of a file that programs have written and that are not stored yet.

package vfs

import (
	"slices"
	"sort"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/buffers"
)

// DirtyRun is a range of bytes that a program wrote: Buf.B[:N] belongs at Off.
type DirtyRun struct {
	Off int64
	N   int
	Buf *buffers.Buffer
}

// End returns the offset after its last byte.
func (r *DirtyRun) End() int64 { return r.Off + int64(r.N) }

// Bytes returns the written bytes, without copying them.
func (r *DirtyRun) Bytes() []byte { return r.Buf.B[:r.N] }

// Full reports whether its buffer has no room left.
func (r *DirtyRun) Full() bool { return r.N == len(r.Buf.B) }

// DirtyRuns are dirty ranges, ascending and not overlapping. Not safe for concurrent use.
type DirtyRuns []*DirtyRun

// After returns the index of the first run that ends after off.
func (rs DirtyRuns) After(off int64) int {
	return sort.Search(len(rs), func(i int) bool { return rs[i].End() > off })
}

// End returns the end of the last run, 0 if there is none.
func (rs DirtyRuns) End() int64 {
	if len(rs) == 0 {
		return 0
	}
	return rs[len(rs)-1].End()
}

// From returns the bytes from off to the end of their run, or nil if off is not dirty.
func (rs DirtyRuns) From(off int64) []byte {
	if i := rs.After(off); i < len(rs) && rs[i].Off <= off {
		return rs[i].Bytes()[off-rs[i].Off:]
	}
	return nil
}

// Write copies as much of p as fits without a new buffer: over bytes that are already dirty, or
// after a run that ends at off and has room. It returns how many bytes it copied, and how many of
// them were not dirty before.
func (rs DirtyRuns) Write(p []byte, off int64) (n, grown int) {
	if old := rs.From(off); old != nil {
		return copy(old, p), 0
	}
	i := rs.After(off)
	if i == 0 || rs[i-1].End() != off || rs[i-1].Full() {
		return 0, 0
	}
	if i < len(rs) {
		p = p[:min(int64(len(p)), rs[i].Off-off)]
	}
	r := rs[i-1]
	n = copy(r.Buf.B[r.N:], p)
	r.N += n
	r.Buf.Filled(r.N)
	return n, n
}

// EndingAt returns the run that ends at off, nil if there is none.
func (rs DirtyRuns) EndingAt(off int64) *DirtyRun {
	if i := rs.After(off); i > 0 && rs[i-1].End() == off {
		return rs[i-1]
	}
	return nil
}

// GapAt returns how many bytes from off on are not dirty, at most limit; off itself must not be
// dirty.
func (rs DirtyRuns) GapAt(off, limit int64) int64 {
	if i := rs.After(off); i < len(rs) {
		return min(limit, rs[i].Off-off)
	}
	return limit
}

// Insert adds an empty or filled run that overlaps none.
func (rs DirtyRuns) Insert(r *DirtyRun) DirtyRuns {
	i := sort.Search(len(rs), func(i int) bool { return rs[i].Off > r.Off })
	return slices.Insert(rs, i, r)
}

// KeepTimes records that the file's times were set after these bytes were written.
func (rs DirtyRuns) KeepTimes() {
	for _, r := range rs {
		r.Buf.KeepTimes()
	}
}

// Disown keeps the next process from restoring the runs.
func (rs DirtyRuns) Disown() {
	for _, r := range rs {
		r.Buf.Disown()
	}
}

// Cut drops the bytes at or beyond size, and passes the freed buffers to put. It returns the
// remaining runs and the number of bytes dropped.
func (rs DirtyRuns) Cut(size int64, put func(*buffers.Buffer)) (left DirtyRuns, gone int64) {
	left = rs
	for len(left) > 0 {
		last := left[len(left)-1]
		if last.End() <= size {
			break
		}
		if last.Off < size {
			gone += last.End() - size
			last.N = int(size - last.Off)
			last.Buf.Filled(last.N)
			break
		}
		gone += int64(last.N)
		put(last.Buf)
		left[len(left)-1] = nil
		left = left[:len(left)-1]
	}
	return left, gone
}

// Extents returns the extents of the runs, if they are stored back to back in chunk id from offset
// at.
func (rs DirtyRuns) Extents(id honeyant.ChunkID, at int) (extents []honeyant.Extent) {
	for _, r := range rs {
		if n := len(extents); n > 0 && extents[n-1].End() == uint64(r.Off) {
			extents[n-1].Length += uint32(r.N)
		} else {
			extents = append(extents, honeyant.Extent{Offset: uint64(r.Off), Length: uint32(r.N), Chunk: id, ChunkOffset: uint32(at)})
		}
		at += r.N
	}
	return extents
}
