package volume

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/chunk"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/placement"
	"github.com/honeyant/honeyant/rpc/wire"
	"github.com/honeyant/honeyant/volume/localstate"
	"github.com/honeyant/honeyant/volume/session"
)

// syncLogs answers the fsyncs of files that are synced again and again. It appends the new bytes to
// the file's sync log on the stores, and leaves them dirty for the next writeback
// (doc/internals/synclog.md). It is safe for concurrent use.
type syncLogs struct {
	o      *Options
	bg     *background
	link   *session.Link
	state  *localstate.State
	placer *placer
	// commit takes a file's dirty bytes to the leader.
	commit func(context.Context, *inode) error

	mu   sync.Mutex                 // guards kept
	kept map[*inode]<-chan struct{} // the files with a keep goroutine; closed at its end
}

const (
	maxSyncLogs = 16
	// logDeadline bounds a call to a log's stores. It is longer than the silence after which a
	// store is avoided, so that the upload that follows does not wait for a dead one again.
	logDeadline = 2500 * time.Millisecond
	logIdle     = 10 * time.Second // a log ends after this long without a sync
	// A file gets a log after firstLogAfter syncs in a row. The number doubles, up to lastLogAfter,
	// whenever a log has served fewer syncs than that.
	firstLogAfter = 4
	lastLogAfter  = 256
)

// append makes the file's writes durable in its log, and reports whether it could.
func (ls *syncLogs) append(ctx context.Context, in *inode) bool {
	l := ls.logOf(in)
	if l == nil || l.turn.Take(ctx) != nil {
		return false
	}
	defer l.turn.Give()
	ctx, cancel := context.WithTimeout(ctx, logDeadline)
	defer cancel()
	if l.ended() || !ls.stillFits(ctx, in, l) {
		l.end()
		return false
	}
	if !ls.state.TakeFile(ctx, l.session, in.ino) {
		return false
	}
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

// logOf counts a sync, and returns the file's log. If there is none, it may start one.
func (ls *syncLogs) logOf(in *inode) *syncLog {
	if ls.o.SyncLogs == nil {
		return nil
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	h, now := &in.syncs, time.Now()
	if now.Sub(h.last) > logIdle {
		h.inRow = 0
	}
	h.last = now
	if in.log == nil && in.dirtyBytes > 0 && in.dirtyBytes <= maxLogRecord && !in.logLost {
		if h.inRow++; h.inRow >= max(h.needed, firstLogAfter) {
			h.inRow = 0
			ls.start(in)
		}
	}
	return in.log
}

// nextRecord encodes the writes since the last record. ok is false if they need a commit instead.
// A record is only added while the leader has all of the file but its dirty bytes. So the next
// commit includes every record, and none can come between two commits. in.mu is held.
func (ls *syncLogs) nextRecord(in *inode, l *syncLog) (record []byte, restart, ok bool) {
	if in.log != l || !l.listed || l.ended() || l.overflow || len(in.queue.list) > 0 || in.timesSet || !ls.state.Settled(l.session, in.ino) {
		return nil, false, false
	}
	r := meta.LogRecord{At: in.lastWrite, KillPriv: in.killPriv}
	for _, w := range l.written {
		for _, run := range in.dirty[in.dirty.After(w.from):] {
			if run.Off >= w.to {
				break
			}
			from, to := max(w.from, run.Off), min(w.to, run.End())
			r.Writes = append(r.Writes, meta.LoggedWrite{Offset: uint64(from), Data: run.Bytes()[from-run.Off : to-run.Off]})
		}
	}
	if len(r.Writes) == 0 {
		return nil, false, true
	}
	// The commit must not repeat these bytes over what another machine writes after a replay.
	if !in.dirtyLeased {
		if in.noteLeasedWrite(); !in.dirtyLeased {
			return nil, false, false
		}
		in.noteContent()
	}
	record = wire.Marshal(r.Fields)
	if l.used+chunk.LogSpace(len(record)) > chunk.MaxLogSize {
		return nil, false, false
	}
	restart = l.used == 0
	l.seq, l.used = l.seq+1, l.used+chunk.LogSpace(len(record))
	l.written, l.writtenBytes = l.written[:0], 0
	return record, restart, true
}

// stillFits reports whether the log's stores satisfy the file's policy. l.turn is held.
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
	l.checked = m
	return true
}

// logCopies returns how many stores a log needs. One store is too few beside other machines: with
// it and the writer away, they could not even list the file.
func logCopies(m *honeyant.Map, policy honeyant.Policy) int {
	return max(policy.On(m).Copies, int(policy.MinCopies), min(2, len(m.Nodes)))
}

// start runs keep for a file, unless it does already or there are too many. in.mu is held.
func (ls *syncLogs) start(in *inode) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.kept[in] != nil || len(ls.kept) >= maxSyncLogs || wire.LevelOf(ls.o.Map()) < 3 {
		return
	}
	done := make(chan struct{})
	in.retain()
	if !ls.bg.start(func() {
		defer close(done)
		defer in.release()
		ls.keep(in)
		ls.mu.Lock()
		defer ls.mu.Unlock()
		delete(ls.kept, in)
	}) {
		in.release()
		return
	}
	ls.kept[in] = done
}

// keep creates a file's log, waits until it is idle or has ended, and closes it.
func (ls *syncLogs) keep(in *inode) {
	l := ls.create(in)
	in.mu.Lock()
	if l != nil && !in.logLost {
		in.log = l
	}
	in.mu.Unlock()
	served := 0
	if l != nil {
		ls.awaitEnd(in, l)
		served = ls.close(in, l)
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if needed := max(in.syncs.needed, firstLogAfter); served < needed {
		in.syncs.needed = min(2*needed, lastLogAfter)
	} else {
		in.syncs.needed = 0
	}
}

// create makes a log on stores that satisfy the file's policy, or returns nil.
func (ls *syncLogs) create(in *inode) *syncLog {
	ctx, cancel := context.WithTimeout(ls.bg.ctx, logDeadline)
	defer cancel()
	s, m := ls.link.Current(), ls.o.Map()
	policy, err := ls.placer.policies.policyOf(ctx, in)
	if err != nil || policy.Bucket != 0 || !ls.state.TakeFile(ctx, s, in.ino) {
		return nil
	}
	o := placement.Options{Local: ls.o.Node, Size: chunk.MaxLogSize}
	if ls.o.Links != nil {
		o.Links = ls.o.Links()
	}
	stores, _ := placement.Choose(m, policy, logCopies(m, policy), o)
	if stores = ls.placer.avoidSilent(m, policy, stores, o); len(stores) < logCopies(m, policy) || slices.ContainsFunc(stores, m.IsBucket) {
		return nil
	}
	l := newSyncLog(s, stores, policy)
	if err := ls.o.SyncLogs.Create(ctx, l.id, stores); err != nil {
		ls.o.Log.Debug("no sync log was created", "inode", uint64(in.ino), "error", err)
		ls.remove(l)
		return nil
	}
	return l
}

func (ls *syncLogs) awaitEnd(in *inode, l *syncLog) {
	for left := logIdle; left > 0; {
		select {
		case <-time.After(left):
		case <-l.stop:
			return
		case <-ls.bg.ctx.Done():
			return
		}
		in.mu.Lock()
		left = logIdle - time.Since(in.syncs.last)
		in.mu.Unlock()
	}
}

// close commits what the log holds, and has the leader and the stores forget it. It returns how
// many records the log has taken. If the bytes are lost meanwhile, the log is left to the leader.
func (ls *syncLogs) close(in *inode, l *syncLog) (records int) {
	l.end()
	err := ls.commit(ls.bg.ctx, in)
	in.mu.Lock()
	records, listed, lost := int(l.seq), l.listed, in.log != l
	in.mu.Unlock()
	for backoff := wait.Backoff(50 * time.Millisecond); err == nil && listed && !lost && !l.session.Over(); {
		if ls.tellClosed(in, l) == nil {
			listed = false
			break
		}
		err = backoff.Wait(ls.bg.ctx)
	}
	if !listed {
		ls.remove(l)
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.log == l && (!listed || err == nil && l.session.Over()) {
		in.log = nil
	}
	return records
}

func (ls *syncLogs) tellClosed(in *inode, l *syncLog) error {
	ctx, cancel := ls.o.within(ls.bg.ctx)
	defer cancel()
	_, err := l.session.Meta.Do(ctx, &meta.EndLog{Volume: ls.o.Volume, Ino: in.ino, Log: l.id, LowWater: l.session.Chunks.LowWater()})
	return err
}

// remove deletes a log that the metadata does not list. The leader finds what this leaves.
func (ls *syncLogs) remove(l *syncLog) {
	ctx, cancel := context.WithTimeout(ls.bg.ctx, logDeadline)
	defer cancel()
	if err := ls.o.SyncLogs.Remove(ctx, l.id, l.stores); err != nil {
		ls.o.Log.Debug("a sync log was not removed", "log", l.id, "error", err)
	}
}

// endAll lets no log take more records, and returns the files that had one.
func (ls *syncLogs) endAll() map[*inode]<-chan struct{} {
	ls.mu.Lock()
	kept := maps.Clone(ls.kept)
	ls.mu.Unlock()
	for in := range kept {
		in.endLog()
	}
	return kept
}

// closeAll ends all logs, and waits for that until ctx ends.
func (ls *syncLogs) closeAll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, logDeadline)
	defer cancel()
	for _, done := range ls.endAll() {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}

// abandonAll has the leader replay the sync logs of an earlier process. This one does not know
// which of the bytes they hold.
func (ls *syncLogs) abandonAll(ctx context.Context) error {
	s := ls.link.Current()
	if ls.o.SyncLogs == nil || !s.Resumed() || wire.LevelOf(ls.o.Map()) < 3 {
		return nil
	}
	ctx, cancel := ls.o.within(ctx)
	defer cancel()
	_, err := s.Meta.Do(ctx, &meta.EndLog{Volume: ls.o.Volume})
	return err
}
