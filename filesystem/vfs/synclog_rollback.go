package vfs

import (
	"context"
	"runtime"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/chunk"
)

// SQLite makes a new rollback journal for each transaction, syncs it twice, and deletes it. No such
// file lives long enough to get a sync log of its own. So one log passes from each to the next.

// maxLogUsers bounds the files in a row that take a log and are never synced.
const maxLogUsers = 8

// rollbackSeries reports whether this volume created the file as a rollback journal. in.mu
// is held.
func (in *inode) rollbackSeries() (rollbackSeries, bool) {
	database, ok := fsutil.DatabaseOf(in.name, fsutil.RollbackSuffix)
	return rollbackSeries{in.parent, database}, ok
}

// wantsLog reports whether a database has a log, and its rollback journals have none.
func (ls *syncLogs) wantsLog(name rollbackSeries) (wants bool) {
	database := knownChild(ls.state, name.dir, name.database)
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for in, k := range ls.kept {
		if k.series == name {
			return false
		}
		wants = wants || in.ino == database
	}
	return wants
}

// spend notes that a rollback journal was deleted for good. It must have had the name that its
// successor will get: the leader then accepts that one only after the deletion.
func (t *inodeTable) spend(ino, dir honeyant.Ino, name string) {
	in, done := t.peekLocked(ino)
	defer done()
	if in != nil && in.log != nil && in.parent == dir && in.name == name {
		in.spent = in.log
	}
}

// inherit is called after a write. It gives a new rollback journal the log of the last one. If the
// log cannot carry that pass, the leader is told while the program goes on. in.write is held.
func (ls *syncLogs) inherit(in *inode) {
	in.mu.Lock()
	name, ok := in.rollbackSeries()
	ok = ok && in.log == nil && in.attr.Size == 0
	in.mu.Unlock()
	if !ok || !ls.state.Private(in.ino) {
		return
	}
	if k := ls.keeperOf(name); k != nil {
		if listing := ls.pass(k, in); listing != nil && !ls.list(in, listing) {
			ls.state.StartFlush()
			runtime.Gosched() // or the flusher may not run until this thread waits for the fsync
		}
	}
}

// list commits the writeback from pass, and reports whether the log can carry the pass. in.write
// is held.
func (ls *syncLogs) list(in *inode, listing *writeback) bool {
	listing.commitHere()
	in.mu.Lock()
	defer in.mu.Unlock()
	// The leader checks that the last file still has the log. Without one, the log might be swept.
	l := in.log
	if l == nil || l.state != logPassed || listing.log.From == 0 || !listing.ended() || in.attr.Size != 0 {
		return false
	}
	if l.state, l.listedAt = logAhead, in.attr.Version; l.length < chunk.MaxLogSize/2 {
		l.pass = ls.state.PassTo(in.ino)
	}
	return l.pass.Records != nil
}

// onlyListingLacks reports whether a file's records may go ahead of its listing. They must
// leave the last file's records in place, and room for its own later ones. in.mu is held.
func (ls *syncLogs) onlyListingLacks(in *inode, l *syncLog) bool {
	return (l.state == logAhead || l.state == logCarried) && l.length < chunk.MaxLogSize/2 && ls.state.HoldsAt(in.ino, l.listedAt)
}

func (ls *syncLogs) keeperOf(name rollbackSeries) *logManager {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for _, k := range ls.kept {
		if k.series == name {
			return k
		}
	}
	return nil
}

// pass moves a keeper's log to a file. It returns the writeback that lists it there, or nil.
func (ls *syncLogs) pass(k *logManager, in *inode) *writeback {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.users) == 0 {
		return nil
	}
	last := k.users[len(k.users)-1]
	if last.in == in || last.log.ended() || in.t.isOpen(last.in.ino) {
		return nil
	}
	next, mark, confirmed := last.successor()
	if confirmed {
		for _, u := range k.users[:len(k.users)-1] {
			u.forget()
		}
		k.users = append(k.users[:0], last)
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	ls.mu.Lock()
	defer ls.mu.Unlock()
	busy := in.log != nil || in.logLost || len(in.dirty) == 0 || len(in.queue.list) > 0 || ls.kept[in] != nil
	if next == nil || busy || len(k.users) >= maxLogUsers || !ls.link.IsCurrent(next.session) {
		last.log.end()
		return nil
	}
	for _, run := range in.dirty {
		next.noteWrite(run.Off, run.N)
	}
	now := time.Now()
	next.listing = &writeback{in: in, session: next.session, log: mark, since: now, began: now, done: make(chan struct{})}
	in.log, in.syncs, in.queue.list = next, &syncHistory{last: now}, append(in.queue.list, next.listing)
	in.retain() // for the writeback
	in.retain()
	k.users = append(k.users, logUser{in, next})
	delete(ls.kept, last.in)
	ls.kept[in] = k
	return next.listing
}

// successor returns the log for the next file, and the mark that lists it. next is nil if this
// file may still need its records. confirmed means that no replay goes to an earlier file.
func (u logUser) successor() (next *syncLog, mark meta.LogMark, confirmed bool) {
	in, l := u.in, u.log
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.log != l || len(in.dirty) > 0 || len(in.queue.list) > 0 || l.state != logUnlisted && in.spent != l {
		return nil, mark, false
	}
	mark = meta.LogMark{ID: l.id, Stores: l.stores, Done: l.seq}
	if l.state != logUnlisted {
		mark.From = in.ino // it keeps its log: if the deletion is lost, so is that
	} else {
		in.log = nil
	}
	return &syncLog{storedLog: l.storedLog, state: logPassed, seq: l.seq, length: l.length}, mark, l.state >= logCarried
}

// forget drops a file for which the leader no longer lists the log.
func (u logUser) forget() {
	u.in.mu.Lock()
	if u.in.log == u.log { // one that was renamed may have a log of its own by now
		u.in.log = nil
	}
	u.in.mu.Unlock()
	u.in.release()
}

// awaitListing reports whether the leader has listed a log that was passed on. l.appending is held.
func (ls *syncLogs) awaitListing(ctx context.Context, in *inode, l *syncLog) bool {
	select {
	case <-l.listing.done:
	case <-ctx.Done():
		return false
	}
	if ls.state.Flush(ctx) != nil || l.ended() { // a refusal or a loss has ended it by now
		return false
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	l.state = logListed
	return true
}
