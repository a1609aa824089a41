package vfs

import (
	"sync"

	"github.com/honeyant/honeyant"
)

// closedFiles collects the files whose close skipped the commit, until they fill a pack. If they
// all waited for the flusher, their uploads would come in bursts that take every processor from the
// programs. It is safe for concurrent use.
type closedFiles struct {
	packMax int64

	mu    sync.Mutex // guards below
	inos  []honeyant.Ino
	bytes int64
}

// add notes a file with so many dirty bytes. If the pack has no room for it, add returns the
// earlier files, which should be written back now.
func (c *closedFiles) add(ino honeyant.Ino, bytes int64) (full []honeyant.Ino) {
	bytes = min(bytes, maxPacked) // a larger file gets its own chunk
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.bytes+bytes > c.packMax {
		// Tiny files stay for the flusher: creating them would get a tenth slower.
		if c.bytes > int64(len(c.inos))*honeyant.InlineLimit {
			full = c.inos
		}
		c.inos, c.bytes = nil, 0
	}
	c.inos, c.bytes = append(c.inos, ino), c.bytes+bytes
	return full
}
