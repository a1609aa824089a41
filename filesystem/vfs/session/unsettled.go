// This file tracks the chunks that a session may still commit. The leader may reclaim uncommitted
// chunks whose counter is below the lowest of them (rule 10).

package session

import (
	"slices"
	"sync"
)

// Unsettled numbers a session's chunks, starting at 1. The zero value is ready to use. It is safe
// for concurrent use.
type Unsettled struct {
	mu      sync.Mutex
	last    uint64
	pending []uint64 // unsettled numbers, ascending; each Keep adds a duplicate
}

// Next returns a new number. Settle it once its chunk is committed or certainly abandoned.
func (c *Unsettled) Next() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last++
	c.pending = append(c.pending, c.last)
	return c.last
}

// Above makes Next return numbers above n, because earlier processes used those up to n.
func (c *Unsettled) Above(n uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = max(c.last, n)
}

// Keep announces one more commit of a chunk, which needs one more Settle.
func (c *Unsettled) Keep(n uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	i, _ := slices.BinarySearch(c.pending, n)
	c.pending = slices.Insert(c.pending, i, n)
}

// Settle records that one commit of a chunk has ended.
func (c *Unsettled) Settle(n uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i, ok := slices.BinarySearch(c.pending, n); ok {
		c.pending = slices.Delete(c.pending, i, i+1)
	}
}

// LowWater returns the least number that may still be committed.
func (c *Unsettled) LowWater() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.pending) > 0 {
		return c.pending[0]
	}
	return c.last + 1
}
