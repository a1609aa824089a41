// This file has what a plan keeps for each path. There may be 200,000, on a machine of 512 MB.

package release

import (
	"runtime/debug"
	"sync"
)

const (
	// worthSparing is the number of entries from which memory matters more than processor time.
	worthSparing = 30_000
	// sparingPercent is how much garbage the process may then have, beside what it uses.
	sparingPercent = 20
)

// SpareMemory has a process collect its garbage sooner, if it works on a manifest with so many
// entries. That lasts until it ends, since its other steps have the same lists.
func SpareMemory(entries int) {
	if entries >= worthSparing {
		debug.SetGCPercent(sparingPercent)
	}
}

// byPath is a sync.Map with a third of its memory.
type byPath[V any] struct {
	mu     sync.Mutex
	values map[string]V
}

func (b *byPath[V]) load(name string) (v V, found bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	v, found = b.values[name]
	return v, found
}

func (b *byPath[V]) store(name string, v V) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.values == nil {
		b.values = map[string]V{}
	}
	b.values[name] = v
}

func (b *byPath[V]) take(name string) (v V, found bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	v, found = b.values[name]
	delete(b.values, name)
	return v, found
}

func (b *byPath[V]) clear() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.values = nil
}
