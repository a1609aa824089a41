package vfs

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/placement"
)

// syncLogs answers the fsyncs of files that are synced again and again. It appends the new bytes to
// the file's sync log on the stores, and leaves them dirty for the next writeback (see the package
// comment). It is safe for concurrent use.
type syncLogs struct {
	o      *Options
	bg     *background
	link   *session.Link
	state  *metacache.State
	placer *placer
	flush  func(context.Context, *inode, durability) error // writer.flush

	mu        sync.Mutex             // guards the maps
	kept      map[*inode]*logManager // by the file that has the log now
	histories map[honeyant.Ino]*syncHistory
}

const (
	maxSyncLogs  = 16
	maxHistories = 1024
	// logDeadline bounds a call to a log's stores. It is longer than the silence after which a
	// store is avoided, so that the upload that follows does not wait for a dead one again.
	logDeadline = 2500 * time.Millisecond
	logIdle     = 10 * time.Second // a log ends after this long without a sync
	// A file gets a log after firstLogAfter syncs in a row. The number doubles, up to lastLogAfter,
	// whenever a log has served fewer syncs than that, and than usefulLog.
	firstLogAfter = 4
	usefulLog     = 16
	lastLogAfter  = 256
)

// append makes the file's writes durable in its log, and reports whether it could.
func (ls *syncLogs) append(ctx context.Context, in *inode) bool {
	l := ls.logOf(ctx, in)
	if l == nil || l.appending.Take(ctx) != nil {
		return false
	}
	defer l.appending.Give()
	ctx, cancel := session.Within(ctx, logDeadline)
	defer cancel()
	if l.ended() || !ls.stillFits(ctx, in, l) {
		l.end()
		return false
	}
	if !ls.state.TakeFile(ctx, l.session, in.ino) {
		return false
	}
	added := ls.addRecord(ctx, in, l) // while the leader commits the listing of a passed log
	in.mu.Lock()
	state, pass := l.state, l.pass
	in.mu.Unlock()
	switch {
	case state == logUnlisted, state == logListed:
		return added
	case state == logCarried && added:
		ls.state.Logged(pass)
		return true
	}
	return ls.awaitListing(ctx, in, l) && (added || ls.addRecord(ctx, in, l))
}

// addRecord reports whether the log's stores have all writes so far. l.appending is held.
func (ls *syncLogs) addRecord(ctx context.Context, in *inode, l *syncLog) bool {
	in.mu.Lock()
	record, restart, ok := ls.nextRecord(in, l)
	seq := l.seq
	in.mu.Unlock()
	if !ok || record == nil { // nil: an earlier append had these writes too
		return ok
	}
	if err := ls.o.SyncLogs.Append(ctx, l.id, l.stores, seq, restart, record); err != nil {
		ls.o.Log.Debug("a sync log has ended", "inode", uint64(in.ino), "error", err)
		l.end()
		return false
	}
	return true
}

// logOf returns the file's log. If there is none, it may start one.
func (ls *syncLogs) logOf(ctx context.Context, in *inode) *syncLog {
	if ls.o.SyncLogs == nil {
		return nil
	}
	l, series, due := ls.count(in)
	if !due {
		return l
	}
	ctx, cancel := context.WithTimeout(ctx, logDeadline)
	defer cancel()
	// Not in the background, where this sync's commit could overtake the grant and outdate it.
	private := ls.state.TakeFile(ctx, ls.link.Current(), in.ino)
	in.mu.Lock()
	defer in.mu.Unlock()
	if private {
		ls.start(in, series)
	} else {
		in.syncs.backOff()
	}
	return nil
}

// count counts a sync. It returns the file's log, or reports whether one is due.
func (ls *syncLogs) count(in *inode) (l *syncLog, series rollbackSeries, due bool) {
	shared := ls.state.Holds(in.ino) && !ls.state.Private(in.ino)
	if shared {
		ls.state.AskAgainIfShared(in.ino)
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	h, now := ls.historyOf(in), time.Now()
	if now.Sub(h.last) > logIdle {
		h.inRow = 0
	}
	h.last = now
	if in.log == nil && in.dirtyBytes > 0 && in.dirtyBytes <= maxLogRecord && !in.logLost && !shared {
		if h.inRow++; h.inRow >= max(h.needed, firstLogAfter) {
			h.inRow, due = 0, true
		} else if name, ok := in.rollbackSeries(); ok && h.inRow == 1 && ls.wantsLog(name) {
			series, due = name, true
		}
	}
	if due {
		ls.mu.Lock()
		defer ls.mu.Unlock()
		due = ls.mayStart(in)
	}
	return in.log, series, due
}

func (h *syncHistory) backOff() { h.needed = min(2*max(h.needed, firstLogAfter), lastLogAfter) }

// historyOf returns a file's history of syncs. It outlives the inode, because some programs open
// the file for each sync. in.mu is held.
func (ls *syncLogs) historyOf(in *inode) *syncHistory {
	if in.syncs == nil {
		ls.mu.Lock()
		defer ls.mu.Unlock()
		if in.syncs = ls.histories[in.ino]; in.syncs == nil {
			if len(ls.histories) >= maxHistories || ls.histories == nil {
				ls.histories = map[honeyant.Ino]*syncHistory{}
			}
			in.syncs = new(syncHistory)
			ls.histories[in.ino] = in.syncs
		}
	}
	return in.syncs
}

// nextRecord encodes the writes since the last record. ok is false if they need a commit instead.
// A record is only added while the leader has all of the file but its dirty bytes and the listing.
// So the next commit includes every record, and none can come between two commits. in.mu is held.
func (ls *syncLogs) nextRecord(in *inode, l *syncLog) (record []byte, restart, ok bool) {
	if in.log != l || l.state == logUnlisted || l.ended() || l.overflows() || len(in.queue.list) > 0 || in.timesSet {
		return nil, false, false
	}
	settled := ls.state.Settled(l.session, in.ino)
	if !settled && !ls.onlyListingLacks(in, l) {
		return nil, false, false
	}
	r, written := meta.LogRecord{Ino: in.ino, At: in.lastWrite, KillPriv: in.killPriv}, 0
	for _, w := range l.written {
		for _, run := range in.dirty[in.dirty.After(w.from):] {
			if run.Off >= w.to {
				break
			}
			from, to := max(w.from, run.Off), min(w.to, run.End())
			r.Add(uint64(from), run.Bytes()[from-run.Off:to-run.Off])
			written += int(to - from)
		}
	}
	if written == 0 {
		return nil, false, true
	}
	// The commit must not repeat these bytes over what another machine writes after a replay.
	if !in.dirtyLeased {
		if in.noteLeasedWrite(); !in.dirtyLeased {
			return nil, false, false
		}
		in.noteContent()
	}
	if l.state == logAhead {
		r.Pass = l.pass.Records
	}
	record = wire.LevelOf(ls.o.Map()).Marshal(r.Fields)
	// Zeros count too: a replay must fit all bytes into one chunk.
	space, at := max(chunk.LogSpace(len(record)), written), l.length
	if restart = settled && l.used == 0; restart {
		at = 0
	}
	if at+space > chunk.MaxLogSize {
		return nil, false, false
	}
	l.seq, l.used, l.length = l.seq+1, l.used+space, at+space
	if l.written, l.writtenBytes = l.written[:0], 0; r.Pass != nil {
		l.state = logCarried
	}
	return record, restart, true
}

// stillFits reports whether the log's stores satisfy the file's policy, in as many zones as a new
// log would have. l.appending is held.
func (ls *syncLogs) stillFits(ctx context.Context, in *inode, l *syncLog) bool {
	policy, err := ls.placer.policies.policyOf(ctx, in)
	if err != nil || !policy.Equal(l.policy) || l.session.Over() {
		return false
	}
	m := ls.o.Map()
	if m == l.checked {
		return true
	}
	unfit := func(id honeyant.StoreID) bool {
		s, ok := m.Store(id)
		return !ok || !s.Takes() || !m.StoreUp(id) || !policy.Allows(&s)
	}
	if slices.ContainsFunc(l.stores, unfit) || len(l.stores) < logCopies(m, policy) {
		return false
	}
	if placement.Zones(m, l.stores) < placement.Zones(m, ls.choose(m, policy)) {
		return false
	}
	l.checked = m
	return true
}

// logCopies returns how many stores a log needs. One store is too few beside other machines: with
// it and the writer away, they could not even list the file.
func logCopies(m *honeyant.Map, policy honeyant.Policy) int {
	return max(policy.On(m).Copies, int(policy.MinCopies), min(2, len(m.Nodes)))
}
