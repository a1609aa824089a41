package volume

import "time"

// contentEpoch lets a front end with a write-through cache tell its own changes of a file from all
// others. Guarded by inode.mu.
type contentEpoch struct {
	number  uint64 // rises with each change that did not go through cache
	cache   any    // of the last write, see WriteFlags.Through
	version uint64 // up to which the file's versions are accounted for
}

func (e *contentEpoch) noteWrite(through any) {
	if through != e.cache {
		e.number++
		e.cache = through
	}
}

// noteCommit accounts for the version that an own commit has made.
func (e *contentEpoch) noteCommit(version uint64) {
	if version == e.version+1 {
		e.version = version
	}
}

// Epoch returns a number that stays the same while all changes of the file that this volume has
// heard of are writes through cache. It is 0 if the last write was another one. Numbers compare
// only while the file stays open.
func (f *File) Epoch(cache any) uint64 {
	in := f.in
	in.mu.Lock()
	defer in.mu.Unlock()
	e := &in.epoch
	// An own commit shows a moment before its reply. Should the version be another machine's, the
	// reply will tell.
	own := in.attr.Version == e.version+1 && in.commitUnderway() && time.Since(in.queue.list[0].began) < f.v.o.FlushInterval
	if in.attr.Version != e.version && !own {
		e.number++
		e.version = in.attr.Version
	}
	if e.cache != cache {
		return 0
	}
	return e.number
}
