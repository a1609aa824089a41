package diskcache

import (
	"context"
	"math/bits"
	"sync"
	"sync/atomic"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/chunk"
)

// Source is a chunk and the ways to get it.
type Source struct {
	Name       Name
	Length     uint32
	Neighbours []honeyant.NodeID // whose caches are nearer than the origin
	Cheap      bool              // the origin is about as fast as the disk: scans and small reads are kept only when repeated
	Origin     func(ctx context.Context, p []byte, off uint32) error
}

// Reader reads from the cache, else from a neighbour's, else from the origin. It is safe for
// concurrent use.
type Reader struct {
	Cache      *Cache
	Neighbours *Neighbours

	hits, borrowed, misses atomic.Int64
	seen                   chunk.NearbyReads
	buffers                [7]sync.Pool // of 1, 2, 4 ... 64 frames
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
		return r.complete(ctx, s, first, p, r.Cache.get(s.Name, first, p))
	}
	class := bits.Len(uint(frames - 1))
	wide, ok := r.buffers[class].Get().(*[]byte)
	if !ok {
		wide = new(make([]byte, frameSize<<class))
	}
	defer r.buffers[class].Put(wide)
	cached := r.Cache.get(s.Name, first, (*wide)[:size])
	if cached < size && s.Cheap && len(p) <= smallRead {
		again := r.seen.Note(s.Name, off)
		if !again {
			return r.fromOrigin(ctx, s, p, off)
		}
	}
	if err := r.complete(ctx, s, first, (*wide)[:size], cached); err != nil {
		return err
	}
	copy(p, (*wide)[off%frameSize:])
	return nil
}

// complete fetches the whole frames in p, of which the cache had n bytes, and keeps them.
func (r *Reader) complete(ctx context.Context, s Source, first int, p []byte, n int) error {
	r.hits.Add(int64(n))
	if n == len(p) {
		return nil
	}
	first, p = first+n/frameSize, p[n:]
	n = r.Neighbours.get(ctx, s, first, p)
	r.borrowed.Add(int64(n))
	if n < len(p) {
		if err := r.fromOrigin(ctx, s, p[n:], uint32(first*frameSize+n)); err != nil {
			return err
		}
	}
	keep := !s.Cheap || len(p) < streamRead
	if !keep {
		keep = r.seen.Note(s.Name, uint32(first*frameSize))
	}
	if keep {
		r.Cache.put(s.Name, first, p)
	}
	return nil
}

func (r *Reader) fromOrigin(ctx context.Context, s Source, p []byte, off uint32) error {
	err := s.Origin(ctx, p, off)
	if err == nil {
		r.misses.Add(int64(len(p)))
	}
	return err
}

const (
	// streamRead is the size from which a read belongs to a scan. Most scans are not repeated, and
	// writing one to the disk slows it by a third.
	streamRead = chunk.NearbySpan
	// smallRead is the size up to which the rest of a frame costs far more than the read itself.
	smallRead = frameSize / 4
)
