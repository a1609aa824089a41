// Package unsettled keeps count of the chunks that a session may still commit: those below the
// least of them the leader may reclaim if nobody has committed them (invariants.md, rule 10).
package unsettled

import (
	"slices"
	"sync"
)

// Counters are the numbers of a session's chunks, from 1 on. Its zero value has handed out none.
// Safe for concurrent use.
type Counters struct {
	mu      sync.Mutex
	last    uint64
	pending []uint64 // handed out and not settled, ascending; as often as they were kept
}

// Next hands out a number; settle it when its chunk is committed or given up for certain.
func (c *Counters) Next() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last++
	c.pending = append(c.pending, c.last)
	return c.last
}

// Above hands out numbers above n from now on: those up to it were others'.
func (c *Counters) Above(n uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = max(c.last, n)
}

// Keep says that one more commit of a chunk is to come: it is to be settled once more.
func (c *Counters) Keep(n uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	i, _ := slices.BinarySearch(c.pending, n)
	c.pending = slices.Insert(c.pending, i, n)
}

// Settle says that one commit of a chunk is not in progress any more.
func (c *Counters) Settle(n uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i, ok := slices.BinarySearch(c.pending, n); ok {
		c.pending = slices.Delete(c.pending, i, i+1)
	}
}

// LowWater returns the least number that may still be committed.
func (c *Counters) LowWater() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.pending) > 0 {
		return c.pending[0]
	}
	return c.last + 1
}
