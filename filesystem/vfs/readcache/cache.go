// Package readcache keeps frames of chunks in memory for a volume.
package readcache

import (
	"container/list"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/buffers"
)

// Cache holds parts of chunks that were read ahead or just written. Chunks are immutable, so it is
// never stale. It never exceeds its limit and never waits for room. It is safe for concurrent use.
type Cache struct {
	pool *buffers.Pool
	size int // the maximum bytes of an entry

	mu     sync.Mutex // guards all below
	frames map[frameKey]*Entry
	used   *list.List // of *Entry whose last byte was read, but not all
	spent  *list.List // of *Entry that were read whole; evicted first
	kept   *list.List // of other *Entry that were just written, oldest first
	unread *list.List // of other *Entry that were read ahead, oldest first
	missed [8]frameKey
	misses int
}

// frameKey identifies a frame, the unit in which a chunk is read and verified. A frame has
// honeyant.FrameSize bytes, or fewer at the end of the chunk.
type frameKey struct {
	chunk honeyant.ChunkID
	index int
}

// Entry is a series of consecutive frames of a chunk. Whoever gets it from Begin must fill it and
// call Loaded.
type Entry struct {
	chunk honeyant.ChunkID
	off   int // of the first frame
	n     int // bytes
	buf   *buffers.Buffer
	ready chan struct{} // closed when it is loaded or err is set
	err   error
	pins  int       // loading counts as one
	given int       // bytes read from it, counting repeats
	at    time.Time // when it was created, or when its last byte was read
	elem  *list.Element
	on    *list.List
}

// Off returns the entry's offset in its chunk. Data returns the buffer to fill.
func (e *Entry) Off() int     { return e.off }
func (e *Entry) Data() []byte { return e.buf.B[:e.n] }

const (
	// unreadAge is the age at which an entry that was not read to its end may be evicted.
	unreadAge = 2 * time.Second
	// abandonedAge is that age if the room is only wanted for a written chunk.
	abandonedAge = time.Minute
	// lateAge is that age for an entry whose end was read before its other parts. The kernel's
	// requests can be reordered.
	lateAge = 50 * time.Millisecond
)

// New makes a cache of at most limit bytes.
func New(limit int64) *Cache {
	c := &Cache{pool: buffers.New(limit), frames: map[frameKey]*Entry{}, used: list.New(), spent: list.New(), kept: list.New(), unread: list.New()}
	class := 0
	for class < buffers.TopClass && buffers.ClassSize(class+1) <= min(limit/8, 1<<20) {
		class++
	}
	c.size = int(max(buffers.ClassSize(class), honeyant.FrameSize))
	return c
}

// Piece returns the maximum size of an entry, which is the best amount to load at once.
func (c *Cache) Piece() int { return c.size }

// InUse returns the memory of what is cached, in bytes.
func (c *Cache) InUse() int64 { return c.pool.InUse() }

// Begin creates an entry for the first missing frames in [from, to) of a chunk with the given
// length. The caller must load it. e is nil if all frames are cached or being loaded. next is where
// to continue, or to at the end. room is false if the cache is full.
func (c *Cache) Begin(chunk honeyant.ChunkID, length, from, to int) (e *Entry, next int, room bool) {
	return c.begin(chunk, length, from, to, c.unread)
}

func (c *Cache) begin(chunk honeyant.ChunkID, length, from, to int, on *list.List) (e *Entry, next int, room bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	asked := to
	to = min((to+honeyant.FrameSize-1)/honeyant.FrameSize*honeyant.FrameSize, length)
	i := from / honeyant.FrameSize
	for ; i*honeyant.FrameSize < to; i++ {
		if c.frames[frameKey{chunk, i}] == nil {
			break
		}
	}
	off := i * honeyant.FrameSize
	if off >= to {
		return nil, asked, true
	}
	end := i + 1
	for end*honeyant.FrameSize < min(to, off+c.size) && c.frames[frameKey{chunk, end}] == nil {
		end++
	}
	n := min(end*honeyant.FrameSize, to) - off
	class := buffers.FitClass(int64(n))
	if less := int(buffers.ClassSize(max(class-1, 0))); 2*n < int(buffers.ClassSize(class)) && less >= honeyant.FrameSize {
		class, n = class-1, less
	}
	c.trim(c.spent)
	b := c.pool.Try(class)
	for b == nil && c.evict(c.spent, c.used, c.kept, c.unread) {
		b = c.pool.Try(class)
	}
	if b == nil {
		return nil, off, false
	}
	if len(b.B) < n { // a pool too small for whole frames
		c.pool.Put(b)
		return nil, off, false
	}
	e = &Entry{chunk: chunk, off: off, n: n, buf: b, ready: make(chan struct{}), pins: 1, at: time.Now()}
	for j := range e.count() {
		c.frames[frameKey{chunk, i + j}] = e
	}
	c.place(e, on)
	if off+n == to {
		return e, asked, true
	}
	return e, off + n, true
}

// count returns how many frames an entry has.
func (e *Entry) count() int { return (e.n + honeyant.FrameSize - 1) / honeyant.FrameSize }

// place moves an entry to the end of a list. c.mu is held.
func (c *Cache) place(e *Entry, to *list.List) {
	if e.on != nil {
		e.on.Remove(e.elem)
	}
	e.on, e.elem = to, to.PushBack(e)
}

// awaited reports whether an entry's last byte has not been read yet. c.mu is held.
func (c *Cache) awaited(e *Entry) bool { return e.on == c.kept || e.on == c.unread }

// leastShare is the share of a small cache, in bytes.
const leastShare = 8 << 20

// trim evicts from the lists until the cache is below its share, and reports whether it is. The
// share is a quarter: only bytes that a reader is about to need are worth more. c.mu is held.
func (c *Cache) trim(from ...*list.List) bool {
	for c.pool.InUse() >= max(leastShare, c.pool.Limit()/4) {
		if !c.evict(from...) {
			return false
		}
	}
	return true
}

// evict drops one entry of the lists. It returns false if none can be dropped. c.mu is held.
func (c *Cache) evict(from ...*list.List) bool {
	for _, l := range from {
		for el := l.Front(); el != nil; el = el.Next() {
			e := el.Value.(*Entry)
			if c.awaited(e) && time.Since(e.at) < unreadAge {
				break
			}
			if e.pins > 0 || l == c.used && time.Since(e.at) < lateAge {
				continue
			}
			c.drop(e)
			return true
		}
	}
	return false
}

// drop removes an entry that is not pinned. c.mu is held.
func (c *Cache) drop(e *Entry) {
	e.on.Remove(e.elem)
	for j := range e.count() {
		delete(c.frames, frameKey{e.chunk, e.off/honeyant.FrameSize + j})
	}
	c.pool.Put(e.buf)
}

// Loaded completes an entry from Begin. After an error, the entry is dropped.
func (c *Cache) Loaded(e *Entry, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e.err = err
	close(e.ready)
	c.release(e)
}

// release takes one pin away. c.mu is held.
func (c *Cache) release(e *Entry) {
	e.pins--
	if e.pins == 0 && e.err != nil {
		c.drop(e)
	}
}

// Has reports whether the frame at an offset of a chunk is cached or being loaded.
func (c *Cache) Has(chunk honeyant.ChunkID, off int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.frames[frameKey{chunk, off / honeyant.FrameSize}] != nil
}

// Miss records a cache miss for a small part of a chunk. again is true if one of the last few
// misses was in the same piece, and [from, to) is then that piece.
func (c *Cache) Miss(chunk honeyant.ChunkID, off int) (from, to int, again bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.frames[frameKey{chunk, off / honeyant.FrameSize}] != nil {
		return 0, 0, false
	}
	key := frameKey{chunk, off / c.size}
	if slices.Contains(c.missed[:], key) {
		return key.index * c.size, (key.index + 1) * c.size, true
	}
	c.missed[c.misses%len(c.missed)] = key
	c.misses++
	return 0, 0, false
}

// mayKeep makes room in the share. It spares what was read ahead, unless that is abandoned.
func (c *Cache) mayKeep() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for el := c.unread.Front(); el != nil; el = c.unread.Front() {
		e := el.Value.(*Entry)
		if e.pins > 0 || time.Since(e.at) < abandonedAge {
			break
		}
		c.drop(e)
	}
	return c.trim(c.spent, c.used, c.kept)
}

// Keep caches the bytes of a new chunk, as far as the share has room.
func (c *Cache) Keep(chunk honeyant.ChunkID, data []byte) {
	for at := 0; at < len(data) && c.mayKeep(); {
		e, next, room := c.begin(chunk, len(data), at, len(data), c.kept)
		if !room {
			return
		}
		if e != nil {
			copy(e.buf.B, data[e.off:e.off+e.n])
			c.Loaded(e, nil)
		}
		at = next
	}
}

// pin returns the entry of a frame, or nil, and protects it from eviction.
func (c *Cache) pin(chunk honeyant.ChunkID, off int) *Entry {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.frames[frameKey{chunk, off / honeyant.FrameSize}]
	if e != nil {
		e.pins++
	}
	return e
}

// unpin undoes pin, after n bytes were read. atEnd means that they included the entry's last byte.
func (c *Cache) unpin(e *Entry, n int, atEnd bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e.given += n
	if atEnd {
		e.at = time.Now()
		c.place(e, c.used)
	}
	if !c.awaited(e) && e.given >= e.n {
		c.place(e, c.spent)
	}
	c.release(e)
}

// Gap is a part of a read that the cache does not have.
type Gap struct {
	Dst []byte
	Off int // in the chunk
}

// Read fills dst, which starts at offset off of a chunk, as far as the cache allows. It waits for
// loads in progress until ctx ends. It returns the unfilled parts, and the number of entries that
// it read from.
func (c *Cache) Read(ctx context.Context, chunk honeyant.ChunkID, off int, dst []byte) (rest []Gap, hits int) {
	filled := 0 // dst is handled up to here
	for pos := 0; pos < len(dst); {
		upto := min(len(dst), ((off+pos)/honeyant.FrameSize+1)*honeyant.FrameSize-off)
		if e := c.pin(chunk, off+pos); e != nil {
			upto = min(len(dst), e.off+e.n-off)
			ok, inside := false, off+pos-e.off
			select {
			case <-e.ready:
				ok = e.err == nil
			case <-ctx.Done():
			}
			if ok {
				if filled < pos {
					rest = append(rest, Gap{dst[filled:pos], off + filled})
				}
				copy(dst[pos:upto], e.buf.B[inside:e.n])
				filled = upto
				hits++
				c.unpin(e, upto-pos, inside+upto-pos >= e.n)
			} else {
				c.unpin(e, 0, false)
			}
		}
		pos = upto
	}
	if filled < len(dst) {
		rest = append(rest, Gap{dst[filled:], off + filled})
	}
	return rest, hits
}
