package diskcache

import (
	"context"
	"hash/maphash"
	"math/bits"
	"sync"
	"sync/atomic"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/chunk"
)

// Source is a chunk and the ways to get it.
type Source struct {
	Name       Name
	Length     uint32
	Neighbours []honeyant.NodeID // whose caches are nearer than the origin
	Cheap      bool              // the origin is about as fast as the disk: large reads are kept only when repeated
	Origin     func(ctx context.Context, p []byte, off uint32) error
}

// Reader reads from the cache, else from a neighbour's, else from the origin. It is safe for
// concurrent use.
type Reader struct {
	Cache      *Cache
	Neighbours *Neighbours

	hits, borrowed, misses atomic.Int64
	seen                   [16 << 10]atomic.Uint64 // hashes of the ranges that were read once
	buffers                [7]sync.Pool            // of 1, 2, 4 ... 64 frames
}

// Stats are in bytes, except Damaged. The counters run from the start of the process.
type Stats struct {
	Used, Room             int64
	Hits, Borrowed, Misses int64 // read from the cache, from neighbours, from origins
	Damaged                int64 // frames that failed their checksum
}

// Stats returns the current figures.
func (r *Reader) Stats() Stats {
	return Stats{Used: r.Cache.Used(), Room: r.Cache.room(), Damaged: r.Cache.damaged.Load(),
		Hits: r.hits.Load(), Borrowed: r.borrowed.Load(), Misses: r.misses.Load()}
}

// Read fills p from offset off of the chunk. Only the origin's errors are returned.
func (r *Reader) Read(ctx context.Context, s Source, p []byte, off uint32) error {
	end := int(off) + len(p)
	if len(p) == 0 || end > int(s.Length) || s.Length > honeyant.ChunkSize {
		return s.Origin(ctx, p, off)
	}
	first := int(off / frameSize)
	frames := chunk.Frames(uint32(end)) - first
	size := min(frames*frameSize, int(s.Length)-first*frameSize)
	if size == len(p) {
		return r.readFrames(ctx, s, first, p)
	}
	class := bits.Len(uint(frames - 1))
	wide, ok := r.buffers[class].Get().(*[]byte)
	if !ok {
		wide = new(make([]byte, frameSize<<class))
	}
	defer r.buffers[class].Put(wide)
	if err := r.readFrames(ctx, s, first, (*wide)[:size]); err != nil {
		return err
	}
	copy(p, (*wide)[off%frameSize:])
	return nil
}

func (r *Reader) readFrames(ctx context.Context, s Source, first int, p []byte) error {
	n := r.Cache.get(s.Name, first, p)
	r.hits.Add(int64(n))
	if n == len(p) {
		return nil
	}
	first, p = first+n/frameSize, p[n:]
	n = r.Neighbours.get(ctx, s, first, p)
	r.borrowed.Add(int64(n))
	if n < len(p) {
		if err := s.Origin(ctx, p[n:], uint32(first*frameSize+n)); err != nil {
			return err
		}
		r.misses.Add(int64(len(p) - n))
	}
	if !s.Cheap || len(p) < streamRead || r.seenBefore(s.Name, first) {
		r.Cache.put(s.Name, first, p)
	}
	return nil
}

// streamRead is the size from which a read belongs to a scan. Most scans are not repeated, and
// writing one to the disk slows it by a third.
const streamRead = 256 << 10

var seenSeed = maphash.MakeSeed()

// seenBefore notes a read, and reports whether there was one like it recently.
func (r *Reader) seenBefore(name Name, frame int) bool {
	hash := maphash.Comparable(seenSeed, name) + uint64(frame*frameSize/streamRead)
	return r.seen[hash%uint64(len(r.seen))].Swap(hash) == hash
}
