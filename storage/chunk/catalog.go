package chunk

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/honeyant/honeyant"
)

// catalog knows where each record lies: runs on disk, and in memory what has changed since the last
// checkpoint. A store that was not upgraded has no checkpoints, so all is in memory. It lacks no
// live record, but after a crash it may list dead ones [C10].
type catalog struct {
	s *Store

	reading rwLock // shut to change runs
	runs    []*run // newest first; changed with Store.mu, too
	recent  [recordsKept]atomic.Pointer[lookedUp]

	// Guarded by Store.mu.
	added   index            // in no run; they lie where their generation says, unless in changed
	changed map[slot]address // 0: removed
	sums    [Buckets]uint64
	count   int
	gone    map[slot]bool // removed since the compaction in progress began
}

// lookedUp is what the runs have under a key.
type lookedUp struct {
	key     uint64
	entries []entry
}

func (e slot) hash() uint64 { return inventoryHash(e.key, e.gen) }

// insert adds a record that is not there; Store.mu.
func (c *catalog) insert(e entry) {
	gen := honeyant.Generation(e.gen)
	_, inRun := c.changed[e.slot]
	if !inRun {
		c.added.insert(e.key, gen)
	}
	if inRun || e.at != gen {
		c.changed[e.slot] = e.at
	}
	c.sums[e.key>>52] ^= e.hash()
	c.count++
	delete(c.gone, e.slot)
}

// remove takes out a record that is there; Store.mu.
func (c *catalog) remove(e slot) {
	if c.added.remove(e.key, honeyant.Generation(e.gen)) {
		delete(c.changed, e)
	} else {
		c.changed[e] = 0
	}
	c.sums[e.key>>52] ^= e.hash()
	c.count--
	if c.gone != nil {
		c.gone[e] = true
	}
}

// unsaved returns about how many entries the next checkpoint has to write; Store.mu.
func (c *catalog) unsaved() int { return c.added.count + len(c.changed) }

// withKey returns the records whose IDs have this hash, newest first. It uses the room in out.
func (c *catalog) withKey(key uint64, out []entry) ([]entry, error) {
	c.reading.enter()
	defer c.reading.leave()
	if len(c.runs) > 0 {
		known := c.recent[key%recordsKept].Load()
		if known == nil || known.key != key {
			entries, err := c.inRuns(key, key)
			if err != nil {
				return nil, err
			}
			known = &lookedUp{key, entries}
			c.recent[key%recordsKept].Store(known)
		}
		out = append(out, known.entries...)
	}
	c.s.mu.RLock()
	defer c.s.mu.RUnlock()
	if c.changed == nil {
		return nil, errClosed("chunk.Store")
	}
	var room [4]honeyant.Generation
	for _, gen := range c.added.generations(key, room[:0]) {
		out = append(out, entry{slot{key, uint64(gen)}, gen})
	}
	out = c.updated(out)
	if len(out) > 1 {
		slices.SortFunc(out, func(a, b entry) int { return compareEntries(b, a) })
	}
	return out, nil
}

// where returns the address of a record, 0 if it is not there.
func (c *catalog) where(e slot) (address, error) {
	var room [4]entry
	all, err := c.withKey(e.key, room[:0])
	for _, found := range all {
		if found.slot == e {
			return found.at, nil
		}
	}
	return 0, err
}

// bucket returns the records of an inventory bucket.
func (c *catalog) bucket(n int) ([]entry, error) {
	c.reading.enter()
	defer c.reading.leave()
	low := uint64(n) << 52
	out, err := c.inRuns(low, low|(1<<52-1))
	if err != nil {
		return nil, err
	}
	c.s.mu.RLock()
	defer c.s.mu.RUnlock()
	return c.updated(c.added.tables[n].entries(out)), nil
}

// entries appends those of a table, at the addresses that their generations name.
func (t *table) entries(out []entry) []entry {
	for _, e := range t.slots {
		if e.gen != 0 {
			out = append(out, entry{e, address(e.gen)})
		}
	}
	return out
}

// updated applies the changes to entries, in place; Store.mu.
func (c *catalog) updated(entries []entry) []entry {
	kept := entries[:0]
	for _, e := range entries {
		if at, ok := c.changed[e.slot]; ok {
			e.at = at
		}
		if e.at != 0 {
			kept = append(kept, e)
		}
	}
	return kept
}

// inRuns returns the records of the last checkpoint whose keys lie in [low, high].
func (c *catalog) inRuns(low, high uint64) (out []entry, err error) {
	buf := c.s.frames.get()
	defer c.s.frames.put(buf)
	for _, r := range c.runs {
		if out, err = r.between(buf[:], low, high, out); err != nil {
			return nil, c.damaged(r, err)
		}
	}
	slices.SortStableFunc(out, compareEntries)
	out = slices.CompactFunc(out, func(a, b entry) bool { return a.slot == b.slot })
	return slices.DeleteFunc(out, func(e entry) bool { return e.at == 0 }), nil
}

// damaged gives the store up, since it cannot tell any more that a chunk is absent. Without the
// checkpoint, the next Open scans the segments.
func (c *catalog) damaged(r *run, cause error) error {
	err := failed(runName(r.number), fmt.Errorf("its index is damaged, a restart rebuilds it: %w", cause))
	c.s.giveUp(errors.Join(err, ignoreMissing(c.s.fs.Remove(checkpointName)), c.s.fs.SyncDir()))
	return err
}

// changes returns what the runs lack, in no order; Store.mu.
func (c *catalog) changes() []entry {
	out := make([]entry, 0, c.unsaved())
	for i := range c.added.tables {
		out = c.added.tables[i].entries(out)
	}
	out = slices.DeleteFunc(out, func(e entry) bool { _, ok := c.changed[e.slot]; return ok })
	for e, at := range c.changed {
		out = append(out, entry{e, at})
	}
	return out
}

// saved drops from memory the changes that a new run has, unless they changed again; Store.mu.
func (c *catalog) saved(entries []entry) {
	for _, e := range entries {
		now, ok := c.changed[e.slot]
		if added := c.added.remove(e.key, honeyant.Generation(e.gen)); added && !ok {
			now = address(e.gen)
		}
		if now == e.at {
			delete(c.changed, e.slot)
		} else {
			c.changed[e.slot] = now
		}
	}
}

// setRuns replaces the runs, in one step with what else change does to the store.
func (c *catalog) setRuns(runs []*run, change func()) {
	c.reading.shut()
	defer c.reading.open()
	for i := range c.recent {
		c.recent[i].Store(nil)
	}
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	c.runs = runs
	change()
}

// close makes all look-ups fail. The error of closing a file that was synced says nothing.
func (c *catalog) close() {
	runs := c.runs
	c.setRuns(nil, func() { c.changed = nil })
	for _, r := range runs {
		_ = r.file.Close()
	}
}

// bytes returns about the memory it takes; Store.mu.
func (c *catalog) bytes() int64 {
	n := c.added.bytes() + 48*int64(len(c.changed)) + 8*Buckets
	for _, r := range c.runs {
		n += 8*int64(cap(r.fences)) + 8*recordsKept
	}
	return n
}
