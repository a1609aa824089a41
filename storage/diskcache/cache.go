// Package diskcache keeps frames of chunks on a local disk, and shares them with nearby nodes.
//
// Chunks never change, so nothing is ever invalidated. Nothing is synced either: every read checks
// its frames, and whatever a crash or the disk has damaged is a miss. doc/format/cache.md has the
// formats.
package diskcache

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/diskkey"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/storage/disk"
)

const (
	// MaxChunks bounds the index to about 2 MiB of memory.
	MaxChunks = 50_000
	// evictionSample is how many chunks are compared to find the least recently used one.
	evictionSample = 16
	// spaceEvery is how often a cache that holds something looks at the free space.
	spaceEvery = 5 * time.Second
	// faultPause is how long the cache takes nothing after its disk failed.
	faultPause = time.Minute

	suffix = ".frames"
)

// Options of a Cache.
type Options struct {
	Limit    int64        // bytes
	KeepFree int64        // the cache shrinks to leave this much of its file system free
	Key      *diskkey.Key // encrypts the frames; may be nil
	Log      *slog.Logger
}

// Name identifies a chunk's content.
type Name = honeyant.ChunkID

// NameOf returns the name of a chunk. IDs alone repeat in other colonies.
func NameOf(colony string, ref honeyant.ChunkRef) Name {
	sum := sha256.Sum256(fmt.Appendf(ref.ID[:], "%d %d %s", ref.Sum.Length, ref.Sum.CRC, colony))
	return Name(sum[:])
}

// Cache is a directory with a file for each chunk. It is safe for concurrent use.
type Cache struct {
	fs      disk.FS
	o       Options
	disk    *syncx.StallGuard
	filled  chan struct{} // wakes Run
	damaged atomic.Int64

	mu      sync.Mutex // guards the rest; never held across I/O
	entries map[Name]entry
	busy    map[Name]int // writers of a file, or removing
	used    int64
	clock   uint32
	loaded  bool
	pause   time.Time // no writes before
}

const removing = -1

type entry struct {
	size uint32 // of the file
	used uint32 // Cache.clock at the last use
}

// New returns a cache in fs. It takes frames once Run has counted what is there.
func New(fs disk.FS, o Options) *Cache {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	return &Cache{fs: fs, o: o, disk: syncx.NewStallGuard(diskThreads), filled: make(chan struct{}, 1), entries: map[Name]entry{}, busy: map[Name]int{}}
}

// Run adopts the files of an earlier run, then gives room back whenever the disk gets full.
func (c *Cache) Run(ctx context.Context) {
	if err := c.load(ctx); err != nil {
		c.o.Log.Warn("cannot read the disk cache; it takes nothing until the next start", "error", err)
		return
	}
	for ctx.Err() == nil {
		c.shrink(c.room())
		if c.Used() == 0 {
			select {
			case <-ctx.Done():
			case <-c.filled:
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(spaceEvery):
		}
	}
}

func (c *Cache) load(ctx context.Context) error {
	files, err := c.fs.List()
	if err != nil {
		return err
	}
	for _, file := range files {
		if ctx.Err() != nil {
			return nil
		}
		name, err := honeyant.ParseChunkID(strings.TrimSuffix(file, suffix))
		if err != nil || file != fileName(name) {
			continue // somebody else's
		}
		size, err := c.sizeOf(file)
		if err != nil || size < tableSize || size > maxFile {
			if err := c.fs.Remove(file); err != nil {
				return err
			}
			continue
		}
		c.mu.Lock()
		c.entries[name] = entry{size: uint32(sectors(size))}
		c.used += sectors(size)
		c.mu.Unlock()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.loaded = true
	return nil
}

func (c *Cache) sizeOf(file string) (int64, error) {
	f, err := c.fs.Open(file)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	return f.Size()
}

func fileName(name Name) string { return name.String() + suffix }

// sectors rounds a size up to what it occupies.
func sectors(n int64) int64 { return (n + disk.SectorSize - 1) &^ (disk.SectorSize - 1) }

// Used returns the bytes that the cache occupies.
func (c *Cache) Used() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.used
}

// room returns how many bytes the cache may occupy now.
func (c *Cache) room() int64 {
	space, err := c.fs.Space()
	if err != nil {
		return 0
	}
	return max(0, min(c.o.Limit, c.Used()+space.Free-c.o.KeepFree))
}

// touch reports whether the chunk has a file, and marks it as used.
func (c *Cache) touch(name Name) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.entries[name]
	if ok {
		c.clock++
		c.entries[name] = entry{e.size, c.clock}
	}
	return ok
}

// Clear evicts all chunks that are not being written.
func (c *Cache) Clear() { c.shrink(0) }

// shrink evicts chunks until at most size bytes are used and the index has room for one more.
func (c *Cache) shrink(size int64) {
	for {
		name, ok := c.victim(size)
		if !ok || c.remove(name) != nil {
			return
		}
	}
}

func (c *Cache) victim(size int64) (oldest Name, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.used <= size && len(c.entries) < MaxChunks {
		return oldest, false
	}
	var age uint32
	seen := 0
	for name, e := range c.entries { // begins at a random place
		if c.busy[name] != 0 {
			continue
		}
		if c.clock-e.used >= age {
			oldest, age = name, c.clock-e.used
		}
		if seen++; seen == evictionSample {
			break
		}
	}
	return oldest, seen > 0
}

// remove deletes a chunk's file, unless it is being written.
func (c *Cache) remove(name Name) error {
	c.mu.Lock()
	if c.busy[name] != 0 {
		c.mu.Unlock()
		return nil
	}
	c.busy[name] = removing
	c.mu.Unlock()
	err := c.fs.Remove(fileName(name))
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.busy, name)
	if err != nil && !errors.Is(err, honeyant.NotExist) {
		return err
	}
	c.used -= int64(c.entries[name].size)
	delete(c.entries, name)
	return nil
}

// reserve makes room for n bytes at the end of a chunk's file and returns their offset. After
// true, the caller must call release.
func (c *Cache) reserve(name Name, n int64) (at int64, ok bool) {
	room := c.room()
	c.touch(name)
	c.shrink(room - n - tableSize)
	c.mu.Lock()
	defer c.mu.Unlock()
	size := int64(c.entries[name].size)
	at = max(size, tableSize)
	if !c.loaded || c.busy[name] == removing || c.used-size+at+n > room || at+n > maxFile || time.Now().Before(c.pause) {
		return 0, false
	}
	c.clock++
	c.entries[name] = entry{uint32(at + n), c.clock}
	c.used += at + n - size
	c.busy[name]++
	wait.Wake(c.filled)
	return at, true
}

func (c *Cache) release(name Name, err error) {
	if err != nil {
		c.o.Log.Warn("cannot write to the disk cache", "error", err, "pause", faultPause)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.busy[name]--; c.busy[name] == 0 {
		delete(c.busy, name)
	}
	if err != nil {
		c.pause = time.Now().Add(faultPause)
	}
}
