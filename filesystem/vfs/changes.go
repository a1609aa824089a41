package vfs

// changeCounts let a front end with a write-through cache distinguish its own changes to a file
// from all others. They are guarded by inode.mu.
type changeCounts struct {
	number  uint64 // rises with each change that bypassed cache
	cache   any    // used by the last write; see WriteFlags.Through
	version uint64 // the last file version that number accounts for
	growth  uint64 // see growthMark; set to 0 when shown bytes change or go

	switches uint64         // rises of number caused only by a switch of cache
	writes   uint64         // all local writes
	writesBy map[any]uint64 // local writes, by WriteFlags.By
}

func (c *changeCounts) noteWrite(w WriteFlags) {
	if w.Through != c.cache {
		c.number++
		c.switches++
		c.cache = w.Through
	}
	if c.writesBy == nil {
		c.writesBy = map[any]uint64{}
	}
	c.writes++
	c.writesBy[w.By]++
}

// noteCommit accounts for a version that this volume's commit created.
func (c *changeCounts) noteCommit(version uint64) {
	if version == c.version+1 {
		c.version = version
	}
}
