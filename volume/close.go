package volume

import "time"

// mayDeferCommit reports whether closing need not commit the file's bytes: nobody else can see it
// before its lease was recalled, which commits them. Few bytes, which go with the inode, are
// committed to the journal all the same. The inode is then kept until its bytes are on their way.
func (in *inode) mayDeferCommit() bool {
	if !in.v.state.Private(in.ino) {
		return false
	}
	if in.reportsEarly() {
		return false // what does not fit is an error of close
	}
	in.v.flusher.relieve(in.v)
	in.mu.Lock()
	defer in.mu.Unlock()
	switch {
	case in.locks > 0:
		return false
	case len(in.dirty) == 0: // what is on its way keeps the inode itself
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

// reportEarlyTime is for how long after a loss programs wait for their bytes at close: what made
// one is likely to make the next.
const reportEarlyTime = time.Minute

// reportsEarly reports whether bytes may find no place, so that programs are to be told before they
// have gone.
func (in *inode) reportsEarly() bool {
	last := in.v.stats.lastLost.Load()
	return in.scarce.Load() || in.v.credit.scarce() || last != 0 && time.Since(time.Unix(0, last)) < reportEarlyTime
}

// WithoutFlush reports whether the File's descriptors may be closed without Flush: the file was
// just made, and nobody else can see it before a lease on it was recalled, which commits its bytes.
// From now on each write commits by itself as soon as that is no longer so, or when there is so
// little room that errors must not come late.
func (f *File) WithoutFlush() bool {
	if !f.made || !f.in.private() {
		return false
	}
	f.eager.Store(true)
	return true
}

// Resumed says that the File stands for one that an earlier process had; without as WithoutFlush
// answered there.
func (f *File) Resumed(without bool) { f.eager.Store(without) }

// private reports whether nobody else sees what is written before it was asked for, and there is
// room for it.
func (in *inode) private() bool { return in.v.state.Private(in.ino) && !in.reportsEarly() }
