package volume

// contentEpoch lets a front end with a write-through cache distinguish its own changes to a file
// from all others. It is guarded by inode.mu.
type contentEpoch struct {
	number  uint64 // rises with each change that bypassed cache
	cache   any    // used by the last write; see WriteFlags.Through
	version uint64 // the last file version that number accounts for

	switches uint64         // rises of number caused only by a switch of cache
	writes   uint64         // all local writes
	writesBy map[any]uint64 // local writes, by WriteFlags.By
}

func (e *contentEpoch) noteWrite(w WriteFlags) {
	if w.Through != e.cache {
		e.number++
		e.switches++
		e.cache = w.Through
	}
	if e.writesBy == nil {
		e.writesBy = map[any]uint64{}
	}
	e.writes++
	e.writesBy[w.By]++
}

// noteCommit accounts for a version that this volume's commit created.
func (e *contentEpoch) noteCommit(version uint64) {
	if version == e.version+1 {
		e.version = version
	}
}
