package vfs

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
)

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
		wr.writeBehind(in)
	}
	return true
}

// writeBehind notes a deferred file, and starts the writeback of the earlier ones once they fill a
// pack. in.mu is held.
func (wr *writer) writeBehind(in *inode) {
	if in.log != nil {
		return // a commit would keep its next sync out of the log
	}
	if full := wr.closed.add(in.ino, in.dirtyBytes); full != nil {
		wr.bg.start(func() { wr.writeBackTogether(full) })
	}
}

// atClose commits what needs no upload, and returns what a close needs beyond that. wrote
// means that the descriptor could write.
func (wr *writer) atClose(ctx context.Context, in *inode, wrote bool, how closing) durability {
	if wrote {
		wr.marks.noteClose(in)
	}
	in.mu.Lock()
	parent, written, early := in.parent, len(in.dirty) > 0, in.flushEarly
	in.flushEarly = early && !written
	in.mu.Unlock()
	if written && (early || wr.state.ExpectRecall(parent)) { // the commit then overlaps the recall
		wr.commitInline(in, honeyant.InlineLimit)
		wr.state.StartFlush()
	}
	if wr.mayDeferCommit(in) {
		if wrote {
			wr.closer.close(ctx, in, how)
		}
		return buffered
	}
	if written {
		wr.commitInline(in, minPacked-1)
	}
	return committed
}

// commitInline commits a private file's bytes to the journal, if they end within limit. It uses the
// caller's goroutine: in the packer they would wait for the uploads of other files.
func (wr *writer) commitInline(in *inode, limit int64) {
	s := wr.link.Current()
	if !wr.state.Private(in.ino) || wr.state.Backlog().Late() {
		return
	}
	var w *writeback
	in.mu.Lock()
	if len(in.dirty) > 0 && in.dirty.End() <= limit && len(in.queue.list) == 0 && !s.Over() {
		w = wr.queueWriteback(in, s)
	}
	in.mu.Unlock()
	if w != nil {
		w.commitHere()
	}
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

// makeOverdue lets no bytes that are uncommitted now overwrite another machine's.
func (wr *writer) makeOverdue() {
	for _, in := range wr.inodes.written() {
		in.mu.Lock()
		wr.startWriteback(in)
		for _, w := range in.queue.list {
			w.due = time.Now()
		}
		in.noteContent()
		in.mu.Unlock()
	}
}
