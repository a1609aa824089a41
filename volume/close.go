package volume

import "time"

// mayDeferCommit reports whether close can skip committing the file's bytes. It can if the file is
// private: other machines must recall the lease to see it, and the recall commits the bytes. Files
// below minPacked are still committed, inline, to the journal, unless a sync log has their bytes. A
// deferred inode stays in memory until its writeback starts.
func (wr *writer) mayDeferCommit(in *inode) bool {
	if !wr.state.Private(in.ino) {
		return false
	}
	if wr.reportsEarly(in) {
		return false // close must be able to report a lack of space
	}
	wr.relieve()
	in.mu.Lock()
	defer in.mu.Unlock()
	switch {
	case in.allLogged(): // a commit would keep the next sync out of the log
	case in.locks > 0:
		return false
	case len(in.dirty) == 0: // writebacks hold their own reference to the inode
		return true
	case in.dirty.End() < minPacked:
		return false
	}
	if !in.deferred {
		in.deferred = true
		in.retain()
	}
	return true
}

// reportEarlyTime is how long after a lost write close keeps waiting for commits: the cause of one
// loss is likely to cause more.
const reportEarlyTime = time.Minute

// reportsEarly reports whether storing the bytes may fail. Close must then wait, so that the
// program gets the error before it exits.
func (wr *writer) reportsEarly(in *inode) bool {
	last := wr.losses.last.Load()
	return in.scarce.Load() || wr.credit.scarce() || last != 0 && time.Since(time.Unix(0, last)) < reportEarlyTime
}

// private reports whether other machines need a recall to see writes, and storing the writes is
// expected to succeed.
func (wr *writer) private(in *inode) bool { return wr.state.Private(in.ino) && !wr.reportsEarly(in) }
