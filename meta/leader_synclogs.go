package meta

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/record"
)

// openLogs are the sync logs that may hold bytes which their files lack. A log enters when its
// record is evaluated, and leaves when its end is applied. Safe for concurrent use.
type openLogs struct {
	any     atomic.Bool
	pauses  atomic.Int32    // while it is positive, no log is listed
	changed chan<- struct{} // Leader.logsChanged

	mu sync.Mutex // guards of, and its entries
	of map[lease.OpenFile]*openLog
}

type openLog struct {
	id        honeyant.ChunkID
	abandoned bool
	wanted    bool          // a call has waited for it
	ended     chan struct{} // closed when it leaves
}

func (o *openLogs) load(tx *Tx, changed chan<- struct{}) {
	o.of, o.changed = map[lease.OpenFile]*openLog{}, changed
	for _, l := range syncLogs(tx) {
		if l.Open() {
			o.add(&l)
		}
	}
}

func (o *openLogs) wake() { wait.Wake(o.changed) }

func (o *openLogs) add(l *SyncLog) (news bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	had := o.of[l.File]
	if news = had == nil || had.id != l.ID; news {
		if had != nil {
			close(had.ended)
		}
		for _, other := range o.of { // one that passes from file to file is no news
			news = news && other.id != l.ID
		}
		o.of[l.File] = &openLog{id: l.ID, ended: make(chan struct{})}
	}
	o.of[l.File].abandoned = l.Abandoned
	o.any.Store(true)
	return news || l.Abandoned
}

// learn follows the changes of an accepted operation, which f carries.
func (o *openLogs) learn(changes *kv.Batch, f *proposal) {
	for _, ch := range changes.Changes() {
		if ch.Key[0] != record.TabSyncLog {
			continue
		}
		if l, err := decodeSyncLog(ch.Key, ch.Value); !ch.Delete && err == nil && l.Open() {
			if o.add(&l) {
				f.effects = append(f.effects, o.wake)
			}
			continue
		}
		file := fileOfKey(ch.Key)
		o.mu.Lock()
		ending := o.of[file]
		o.mu.Unlock()
		f.effects = append(f.effects, func() { o.remove(file, ending) })
	}
}

func (o *openLogs) remove(file lease.OpenFile, l *openLog) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if l != nil && o.of[file] == l {
		close(l.ended)
		delete(o.of, file)
		o.any.Store(len(o.of) > 0)
	}
}

// pause lets no further log begin until resume is called.
func (o *openLogs) pause() (resume func()) {
	o.pauses.Add(1)
	return sync.OnceFunc(func() { o.pauses.Add(-1) })
}

// files lists the files that have one of the logs.
func (o *openLogs) files(ids []honeyant.ChunkID) (files []lease.OpenFile) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for f, l := range o.of {
		if slices.Contains(ids, l.id) {
			files = append(files, f)
		}
	}
	return files
}

func (o *openLogs) ids() (ids []honeyant.ChunkID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, l := range o.of {
		ids = append(ids, l.id)
	}
	return ids
}

// hiding returns those of the files whose logs have bytes that a session may not know.
func (o *openLogs) hiding(s honeyant.SessionID, files []lease.OpenFile) (hidden []lease.OpenFile) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, f := range files {
		if l := o.of[f]; l != nil && (l.abandoned || l.id.Session() != s) {
			hidden = append(hidden, f)
		}
	}
	return hidden
}

// want asks for the replay of the files' logs, and returns the channels to wait for.
func (o *openLogs) want(files []lease.OpenFile) (wait []<-chan struct{}) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, f := range files {
		if l := o.of[f]; l != nil {
			l.wanted, wait = true, append(wait, l.ended)
			o.wake()
		}
	}
	return wait
}

// over is a channel that is closed, for a call that must be evaluated again at once.
var over = func() <-chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// awaitLogs returns what a call must wait for because it used a file with another's sync log (rule
// 45). The lease is recalled first: a holder that answers commits the bytes itself.
func (t *leadership) awaitLogs(call *Call, ev *evaluated) (wait []<-chan struct{}) {
	if !t.logs.any.Load() || underLeases(call.Op) {
		return nil
	}
	switch call.Op.(type) {
	case *EndLog, *ReplayLog, *OpenSession, *CloseSession:
		return nil
	case *OpenView: // a log may have been listed just as the pause began
		return t.logs.want(t.logs.files(t.logs.ids()))
	}
	hidden := t.logs.hiding(call.Session, ev.tx.read.files)
	if len(hidden) == 0 {
		return nil
	}
	if d := t.leases.Unchanged(call.leaseCall(), lease.Access{Read: hidden}); len(d.Wait) > 0 {
		return d.Wait
	}
	return append(t.logs.want(hidden), over)
}

// replayLogs returns when the logs that are open now have ended.
func (t *leadership) replayLogs(ctx context.Context) error {
	ids := t.logs.ids()
	done, err := t.poll(ctx, t.l.o.RecallLimit, func() bool {
		left := t.logs.files(ids) // a log may have passed to another file
		t.logs.want(left)
		return len(left) == 0
	})
	if err == nil && !done {
		err = honeyant.E("meta.FlushSessions", honeyant.Conflict, "", errors.New("the stores with a file's newest data do not answer; see `honeyant status`"))
	}
	return err
}

// PauseSyncLogs replays the sync logs, and lets no other begin until resume is called. A copy of
// the state that is made meanwhile should have all that fsync has acknowledged: see HasOpenLogs.
func (l *Leader) PauseSyncLogs(ctx context.Context) (resume func(), err error) {
	t, err := l.leadership()
	if err != nil {
		return nil, err
	}
	resume = t.logs.pause()
	if err := t.replayLogs(ctx); err != nil {
		resume()
		return nil, err
	}
	return resume, nil
}

// HasOpenLogs reports whether a state may lack bytes that fsync had acknowledged.
func HasOpenLogs(state kv.Reader) (bool, error) {
	tx := newTx(state, Env{})
	return slices.ContainsFunc(syncLogs(tx), func(l SyncLog) bool { return l.Open() }), tx.err
}

// SyncLogs lists the sync logs of the applied state. One is due if a call waits for it, it is
// abandoned, or its session is suspect or dead.
func (l *Leader) SyncLogs() ([]SyncLog, error) {
	t, err := l.leadership()
	if err != nil {
		return nil, err
	}
	tx := newTx(l.state.View(), Env{})
	all := syncLogs(tx)
	for i, one := range all {
		if r, err := (&GetPolicy{Volume: one.File.Volume, Ino: one.File.Ino}).eval(tx); err == nil { // else the file is gone
			all[i].Policy = r.(*PolicyReply).Policy
		}
	}
	t.logs.mu.Lock()
	defer t.logs.mu.Unlock()
	for i := range all {
		if open := t.logs.of[all[i].File]; open != nil && open.id == all[i].ID && all[i].Open() {
			s := t.sessions.get(open.id.Session())
			all[i].Due = open.wanted || open.abandoned || s == nil || t.sessions.silence(s) > t.patience.sessionTTL()
			all[i].Writer = t.sessions.nodeOf(open.id.Session())
		}
	}
	return all, tx.err
}

// FindPaths fills in the paths of files from the applied state. It waits for no lease or sync log.
func (l *Leader) FindPaths(ctx context.Context, paths map[honeyant.Ino]string) (err error) {
	const namesAtOnce = 20_000
	for from := []byte(nil); len(paths) > 0 && ctx.Err() == nil; {
		if from, err = FindPaths(l.state.View(), paths, from, namesAtOnce); len(from) == 0 || err != nil {
			return err
		}
	}
	return ctx.Err()
}

// SyncLogsChanged wakes one receiver when a sync log is new or wanted.
func (l *Leader) SyncLogsChanged() <-chan struct{} { return l.logsChanged }
