package maintenance

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/chunk"
)

// SyncLogs reaches the sync logs on the stores; replica.SyncLogs implements it. Safe for concurrent
// use.
type SyncLogs interface {
	Seal(ctx context.Context, id honeyant.ChunkID, store honeyant.StoreID) (last uint64, err error)
	Read(ctx context.Context, id honeyant.ChunkID, store honeyant.StoreID) (last uint64, records [][]byte, err error)
	Remove(ctx context.Context, id honeyant.ChunkID, stores []honeyant.StoreID) error
	List(ctx context.Context, store honeyant.StoreID) ([]honeyant.ChunkID, error)
}

// LogLister knows which sync logs the metadata lists; meta.Leader implements it.
type LogLister interface {
	SyncLogs() ([]meta.SyncLog, error)
	SyncLogsChanged() <-chan struct{}
}

// replayer commits what sync logs hold when their sessions do not (doc/internals/synclog.md).
// Programs wait for it, so it is no job that could be paused.
type replayer struct {
	s      *Service
	wg     sync.WaitGroup
	copies syncx.Turn // held while a log is in memory; guards own
	own    ownChunks

	finding syncx.Turn // held during a search for paths

	mu      sync.Mutex // guards running, and its entries
	running map[honeyant.ChunkID]*replaying

	strays map[strayLog]bool // seen by the last sweep
}

// replaying is a log whose replay has begun.
type replaying struct {
	WaitingFile // Why is nil unless it is late

	turn         syncx.Turn // held during an attempt
	told, sought bool       // the daemon's log has its wait; its path was looked for
	ended, lost  bool
}

type strayLog struct {
	id    honeyant.ChunkID
	store honeyant.StoreID
}

const (
	// sealDeadline bounds the wait for a log's stores. Once one has a sound copy, the others get
	// sealGrace, against the damage that a copy does not show.
	sealDeadline = 3 * time.Second
	sealGrace    = 250 * time.Millisecond
	// sweepLogsEvery is also how long a log may be on a store before the metadata lists it.
	sweepLogsEvery = 10 * time.Minute
)

func newReplayer(s *Service) *replayer {
	return &replayer{s: s, copies: syncx.New(1), finding: syncx.New(1), own: ownChunks{next: chunk.ReplayCounters}, running: map[honeyant.ChunkID]*replaying{}}
}

// run starts the replays that are due, until the service ends.
func (r *replayer) run(ctx context.Context) {
	for swept := time.Now(); ctx.Err() == nil; {
		next := sweepLogsEvery
		all, err := r.s.o.Logs.SyncLogs()
		for _, l := range all {
			if l.Due {
				r.start(ctx, l.ID, l.File)
			}
		}
		if err != nil || slices.ContainsFunc(all, func(l meta.SyncLog) bool { return l.Open() }) {
			next = time.Second // its session may fall silent
		}
		if time.Since(swept) >= sweepLogsEvery {
			swept = time.Now()
			r.wg.Go(func() { r.sweep(ctx) })
		}
		select {
		case <-r.s.o.Logs.SyncLogsChanged():
		case <-time.After(next):
		case <-ctx.Done():
		}
	}
}

// start replays a log in the background, and retries until it has ended.
func (r *replayer) start(ctx context.Context, id honeyant.ChunkID, file lease.OpenFile) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.running[id] != nil {
		return
	}
	run := &replaying{turn: syncx.New(1), WaitingFile: WaitingFile{Log: id, Ino: file.Ino, Since: time.Now()}}
	r.running[id] = run
	ctx = worker.WithWork(ctx, "the replay of sync log "+id.String())
	r.wg.Go(func() {
		for pause, first := 5*time.Millisecond, true; ; pause, first = wait.Next(pause, pause, time.Second), false {
			l := &attempt{first: first}
			err := worker.Guard(ctx, func() error { return r.replay(ctx, run, l) })()
			if err == nil {
				break
			}
			if errors.As(err, new(lateStores)) || time.Since(run.Since) > sealDeadline {
				r.noteWait(ctx, run, l.File.Ino, err)
			}
			if wait.For(ctx, pause) != nil {
				break
			}
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.running, id)
	})
}

// attempt is one try to replay a log.
type attempt struct {
	meta.SyncLog
	first   bool
	path    string // if it is known
	givenUp bool   // a person accepts a loss
	lost    string // why the file may lack acknowledged bytes afterwards
}

// listed returns the metadata's entry of an open log, or nil.
func (r *replayer) listed(id honeyant.ChunkID) (*meta.SyncLog, error) {
	all, err := r.s.o.Logs.SyncLogs()
	i := slices.IndexFunc(all, func(l meta.SyncLog) bool { return l.ID == id && l.Open() })
	if err != nil || i < 0 {
		return nil, err
	}
	return &all[i], nil
}

// replay makes one attempt.
func (r *replayer) replay(ctx context.Context, run *replaying, l *attempt) error {
	if err := run.turn.Take(ctx); err != nil {
		return err
	}
	defer run.turn.Give()
	entry, err := r.listed(run.Log)
	if entry == nil {
		return err
	}
	m := r.s.o.Map()
	if l.SyncLog = *entry; m == nil {
		return errors.New("the cluster's map is not known yet")
	}
	r.mu.Lock()
	if run.Ino == l.File.Ino {
		l.path = run.Path
	}
	r.mu.Unlock()
	found, err := r.choose(ctx, m, l)
	if err != nil {
		return err
	}
	if found.last > l.Done {
		err = r.copyRecords(ctx, m, l, found)
	} else {
		err = r.commit(ctx, l, meta.Commit{}, true)
	}
	if l.givenUp && (errors.Is(err, honeyant.NoSpace) || errors.Is(err, honeyant.Corrupt) || errors.Is(err, honeyant.Invalid)) {
		l.lost = "a person gave up its sync log: " + honeyant.Plain(err)
		err = r.commit(ctx, l, meta.Commit{}, true)
	}
	if err == nil {
		r.mu.Lock()
		run.ended, run.lost = true, l.lost != ""
		r.mu.Unlock()
		ctx, cancel := context.WithTimeout(ctx, sealDeadline)
		defer cancel()
		_ = r.s.o.SyncLogs.Remove(ctx, l.ID, l.Stores) // the sweep finds what stays
	}
	return err
}

// commit sends one part of a replay. The last one records a loss.
func (r *replayer) commit(ctx context.Context, l *attempt, part meta.Commit, last bool) error {
	part.Volume, part.Ino = l.File.Volume, l.File.Ino
	op := &meta.ReplayLog{Log: l.ID, Done: l.Done, Last: last, Commit: part}
	if last && l.lost != "" {
		// A writer that has committed everything removes its log, but only after the entry.
		if entry, err := r.listed(l.ID); entry == nil {
			return err
		}
		r.s.o.Log.Error("a file may lack its last second", "inode", uint64(l.File.Ino), "reason", l.lost)
		op.Lost = &record.Loss{Kind: record.LossLog, Ino: l.File.Ino, Path: l.path, Node: l.Writer, Detail: l.lost}
	}
	_, err := meta.Do(ctx, r.s.o.Meta, op)
	return err
}

// sweep forgets old replays, and deletes the logs that the metadata did not list in two sweeps.
func (r *replayer) sweep(ctx context.Context) {
	ctx, cancel := r.s.step(ctx)
	defer cancel()
	m := r.s.o.Map()
	if m == nil || r.s.o.Unsure() || r.s.o.Unconfirmed() {
		return
	}
	strays := map[strayLog]bool{}
	for _, s := range m.Stores {
		if !s.IsBucket() && m.StoreUp(s.ID) {
			ids, _ := r.s.o.SyncLogs.List(ctx, s.ID) // a later sweep asks again
			for _, id := range ids {
				strays[strayLog{id, s.ID}] = true
			}
		}
	}
	confirmed, led := r.s.confirmed(ctx) // a deposed leader does not know the newest logs
	all, err := r.s.o.Logs.SyncLogs()
	if led != nil || err != nil {
		return
	}
	for _, l := range all {
		if l.Forgettable(honeyant.TimeOf(time.Now())) {
			_ = r.commit(ctx, &attempt{SyncLog: l}, meta.Commit{}, true) // or the next sweep does
		}
		for _, store := range l.Stores {
			if l.Open() {
				delete(strays, strayLog{l.ID, store})
			}
		}
	}
	for stray := range strays {
		// A restore or promotion may have lost the entry of a log that holds acknowledged bytes.
		born := stray.id.Incarnation()
		if r.strays[stray] && (born == m.Incarnation || born < confirmed) {
			_ = r.s.o.SyncLogs.Remove(ctx, stray.id, []honeyant.StoreID{stray.store}) // likewise
		}
	}
	r.strays = strays
}
