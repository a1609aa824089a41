package vfs

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/placement"
)

// logManager is the goroutine that creates a log and closes it.
type logManager struct {
	done     chan struct{}
	unlisted chan struct{}        // closed before done, when only the stores may still have the log
	series   rollbackSeries       // see storedLog
	lane     atomic.Pointer[lane] // of the log's policy, once that is known

	mu sync.Mutex // guards users; taken before any inode's lock
	// users ends with the file that has the log now. The leader may still list it for the others.
	users []logUser
}

// logUser is a file, with a reference, and its part of a log.
type logUser struct {
	in  *inode
	log *syncLog
}

// mayStart reports whether a file can get a keeper. Those that wait for their stores count only in
// their own lane; see enter. ls.mu is held.
func (ls *syncLogs) mayStart(in *inode) bool {
	busy := 0
	for _, k := range ls.kept {
		if l := k.lane.Load(); l == nil || !l.held.Load() {
			busy++
		}
	}
	return ls.kept[in] == nil && busy < maxSyncLogs
}

// enter puts a keeper into a lane, unless that has maxSyncLogs of them.
func (ls *syncLogs) enter(k *logManager, l *lane) bool {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	others := 0
	for _, other := range ls.kept {
		if other.lane.Load() == l {
			others++
		}
	}
	if others >= maxSyncLogs {
		return false
	}
	k.lane.Store(l)
	return true
}

// start runs keep for a file, if it may. in.mu is held.
func (ls *syncLogs) start(in *inode, series rollbackSeries) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if in.log != nil || !ls.mayStart(in) {
		return
	}
	k := &logManager{done: make(chan struct{}), unlisted: make(chan struct{}), series: series}
	in.retain()
	if !ls.bg.start(func() {
		defer close(k.done)
		users := ls.keep(k, in)
		ls.mu.Lock()
		delete(ls.kept, users[len(users)-1].in)
		ls.mu.Unlock()
		for _, u := range users {
			u.in.release()
		}
	}) {
		in.release()
		return
	}
	ls.kept[in] = k
}

// keep creates a file's log, waits until it is idle or has ended, and closes it. It returns the
// files whose references it still has.
func (ls *syncLogs) keep(k *logManager, in *inode) []logUser {
	l := ls.create(k, in)
	users, served := []logUser{{in, l}}, 0
	if l != nil {
		k.mu.Lock()
		in.mu.Lock()
		if k.users = users; !in.logLost {
			in.log = l
		}
		in.mu.Unlock()
		k.mu.Unlock()
		ls.awaitEnd(k, l)
		l.end()
		k.mu.Lock()
		users = k.users // an ended log passes to no other file
		k.mu.Unlock()
		served = ls.close(k, users)
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if served < min(max(in.syncs.needed, firstLogAfter), usefulLog) {
		in.syncs.backOff()
	} else {
		in.syncs.needed, in.syncs.inRow = 0, firstLogAfter // the next sync starts another
	}
	return users
}

// create makes a log on stores that satisfy the file's policy, or returns nil.
func (ls *syncLogs) create(k *logManager, in *inode) *syncLog {
	ctx, cancel := context.WithTimeout(ls.bg.ctx, logDeadline)
	defer cancel()
	s, m := ls.link.Current(), ls.o.Map()
	policy, err := ls.placer.policies.policyOf(ctx, in)
	if err != nil || policy.Bucket != 0 {
		return nil
	}
	stores := ls.choose(m, policy)
	if len(stores) < logCopies(m, policy) || slices.ContainsFunc(stores, m.IsBucket) {
		return nil
	}
	if !ls.enter(k, ls.placer.lanes.of(policy)) {
		return nil
	}
	l := newSyncLog(s, stores, policy, k.series)
	if err := ls.o.SyncLogs.Create(ctx, l.id, stores); err != nil {
		ls.o.Log.Debug("no sync log was created", "inode", uint64(in.ino), "error", err)
		ls.remove(l)
		return nil
	}
	return l
}

// choose returns the stores for a new log. They may be too few.
func (ls *syncLogs) choose(m *honeyant.Map, policy honeyant.Policy) []honeyant.StoreID {
	o := placement.Options{Local: ls.o.Node, Size: chunk.MaxLogSize}
	if ls.o.Links != nil {
		o.Links = ls.o.Links()
	}
	stores, _ := placement.Choose(m, policy, logCopies(m, policy), o)
	return ls.placer.avoidSilent(m, policy, stores, o)
}

func (ls *syncLogs) awaitEnd(k *logManager, l *syncLog) {
	for left := logIdle; left > 0; {
		select {
		case <-time.After(left):
		case <-l.stop:
			return
		case <-ls.bg.ctx.Done():
			return
		}
		k.mu.Lock()
		in := k.users[len(k.users)-1].in
		k.mu.Unlock()
		in.mu.Lock()
		left = logIdle - time.Since(in.syncs.last)
		in.mu.Unlock()
	}
}

// close commits what an ended log holds, and has the leader and the stores forget it. It returns
// how many records the log has taken. If bytes are lost meanwhile, the log is left to the leader.
func (ls *syncLogs) close(k *logManager, users []logUser) (records int) {
	listed := false
	for _, u := range users {
		listed = ls.unlist(u.in, u.log) || listed
	}
	close(k.unlisted)
	last := users[len(users)-1]
	if !listed {
		ls.remove(last.log)
	}
	last.in.mu.Lock()
	defer last.in.mu.Unlock()
	return int(last.log.seq)
}

// unlist commits a file's bytes, and reports whether the leader may still list the log for it.
func (ls *syncLogs) unlist(in *inode, l *syncLog) (listed bool) {
	ctx, cancel := session.Patient(ls.bg.ctx)
	defer cancel()
	err := ls.flush(ctx, in, atLeader)
	in.mu.Lock()
	listed, lost := l.state != logUnlisted, in.log != l
	in.mu.Unlock()
	for backoff := wait.Backoff(50 * time.Millisecond); err == nil && listed && !lost && !l.session.Over(); {
		if ls.tellClosed(in, l) == nil {
			listed = false
			break
		}
		err = backoff.Wait(ls.bg.ctx)
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.log == l && (!listed || err == nil && l.session.Over()) {
		in.log = nil
	}
	return listed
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
func (ls *syncLogs) endAll() map[*inode]*logManager {
	ls.mu.Lock()
	kept := maps.Clone(ls.kept)
	ls.mu.Unlock()
	for in := range kept {
		in.endLog()
	}
	return kept
}

// unlistFiles is metacache.Options.UnlistLogs.
func (ls *syncLogs) unlistFiles(ctx context.Context, inos []honeyant.Ino) {
	ls.mu.Lock()
	kept := maps.Clone(ls.kept)
	ls.mu.Unlock()
	maps.DeleteFunc(kept, func(in *inode, _ *logManager) bool { return !slices.Contains(inos, in.ino) || !in.endLog() })
	for _, k := range kept {
		select {
		case <-k.unlisted:
		case <-ctx.Done():
		}
	}
}

// closeAll ends all logs, and waits for that until ctx ends.
func (ls *syncLogs) closeAll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, logDeadline)
	defer cancel()
	for _, k := range ls.endAll() {
		select {
		case <-k.done:
		case <-ctx.Done():
		}
	}
}

// abandonAll has the leader replay the sync logs of an earlier process. This one does not know
// which of the bytes they hold.
func (ls *syncLogs) abandonAll(ctx context.Context) error {
	s := ls.link.Current()
	if ls.o.SyncLogs == nil || !s.Resumed() {
		return nil
	}
	ctx, cancel := ls.o.within(ctx)
	defer cancel()
	_, err := s.Meta.Do(ctx, &meta.EndLog{Volume: ls.o.Volume})
	return err
}
