package maintenance

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/turn"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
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
	copies turn.Turn // held while a log is in memory; guards own
	own    ownChunks

	mu      sync.Mutex // guards running
	running map[honeyant.ChunkID]bool

	strays map[strayLog]bool // seen by the last sweep
}

type strayLog struct {
	id    honeyant.ChunkID
	store honeyant.StoreID
}

const (
	// sealDeadline bounds the wait for a log's stores. Once one has answered, the others get
	// sealGrace: any one has all acknowledged records, unless its disk has damaged them.
	sealDeadline = 3 * time.Second
	sealGrace    = 250 * time.Millisecond
	// sweepLogsEvery is also how long a log may be on a store before the metadata lists it.
	sweepLogsEvery = 10 * time.Minute
)

// run starts the replays that are due, until the service ends.
func (r *replayer) run(ctx context.Context) {
	for swept := time.Now(); ctx.Err() == nil; {
		next := sweepLogsEvery
		all, err := r.s.o.Logs.SyncLogs()
		for _, l := range all {
			if l.Due {
				r.start(ctx, l.ID)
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
func (r *replayer) start(ctx context.Context, id honeyant.ChunkID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.running[id] {
		return
	}
	r.running[id] = true
	r.wg.Go(func() {
		began, told := time.Now(), false
		for pause := 5 * time.Millisecond; ; pause = wait.Next(pause, pause, time.Second) {
			err := r.replay(ctx, id)
			if err == nil || wait.For(ctx, pause) != nil {
				break
			}
			if !told && time.Since(began) > sealDeadline {
				told = true
				r.s.o.Log.Warn("a file is blocked until its sync log is replayed", "log", id, "error", err)
			}
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.running, id)
	})
}

// replay is one attempt.
func (r *replayer) replay(ctx context.Context, id honeyant.ChunkID) error {
	all, err := r.s.o.Logs.SyncLogs()
	i := slices.IndexFunc(all, func(l meta.SyncLog) bool { return l.ID == id && l.Open() })
	if err != nil || i < 0 {
		return err
	}
	l, m := &all[i], r.s.o.Map()
	if m == nil {
		return errors.New("the cluster's map is not known yet")
	}
	found, err := r.seal(ctx, m, l)
	if err != nil {
		return err
	}
	if found.last > l.Done {
		err = r.copyRecords(ctx, m, l, found)
	} else {
		err = r.commit(ctx, l, meta.Commit{}, true)
	}
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, sealDeadline)
		defer cancel()
		_ = r.s.o.SyncLogs.Remove(ctx, id, l.Stores) // the sweep finds what stays
	}
	return err
}

// sealed is what the stores of a log have said.
type sealed struct {
	best   honeyant.StoreID // has the records up to last
	last   uint64
	silent []honeyant.StoreID
}

// seal ends a log on its stores. Its writer needs all of them, so one is enough to stop it.
func (r *replayer) seal(ctx context.Context, m *honeyant.Map, l *meta.SyncLog) (found sealed, err error) {
	ctx, cancel := context.WithTimeout(ctx, sealDeadline)
	defer cancel()
	lasts, errs := make([]uint64, len(l.Stores)), make([]error, len(l.Stores))
	grace := time.AfterFunc(sealDeadline, cancel)
	defer grace.Stop()
	var wg sync.WaitGroup
	for i, store := range l.Stores {
		wg.Go(func() {
			if lasts[i], errs[i] = r.s.o.SyncLogs.Seal(ctx, l.ID, store); errs[i] == nil {
				grace.Reset(sealGrace)
			}
		})
	}
	wg.Wait()
	for i, store := range l.Stores {
		s, listed := m.Store(store)
		switch {
		case errs[i] == nil && (found.best == 0 || lasts[i] > found.last):
			found.best, found.last = store, lasts[i]
		case errs[i] == nil, errors.Is(errs[i], honeyant.NotExist), !listed, s.State == honeyant.StoreRemoved:
		case l.ID.Incarnation() < m.Incarnation && !m.StoreUp(store): // a restore cannot wait for it
		default:
			found.silent, err = append(found.silent, store), errs[i]
		}
	}
	if found.best != 0 {
		return found, nil
	}
	if err == nil {
		r.s.o.Log.Error("a sync log is on no store any more; its file may lack its last second", "inode", uint64(l.File.Ino))
	}
	return found, err
}

// commit sends one part of a replay.
func (r *replayer) commit(ctx context.Context, l *meta.SyncLog, part meta.Commit, last bool) error {
	part.Volume, part.Ino = l.File.Volume, l.File.Ino
	_, err := meta.Do(ctx, r.s.o.Meta, &meta.ReplayLog{Log: l.ID, Done: l.Done, Last: last, Commit: part})
	return err
}

// sweep forgets old replays, and deletes the logs that the metadata did not list in two sweeps.
func (r *replayer) sweep(ctx context.Context) {
	ctx, cancel := r.s.step(ctx)
	defer cancel()
	m := r.s.o.Map()
	if m == nil || m.FeatureLevel < 3 || r.s.o.Unsure() {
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
	_, _, led := r.s.inventory.liveSessions(ctx) // a deposed leader does not know the newest logs
	all, err := r.s.o.Logs.SyncLogs()
	if led != nil || err != nil {
		return
	}
	for _, l := range all {
		if l.Forgettable(honeyant.TimeOf(time.Now())) {
			_ = r.commit(ctx, &l, meta.Commit{}, true) // or the next sweep does
		}
		for _, store := range l.Stores {
			if l.Open() {
				delete(strays, strayLog{l.ID, store})
			}
		}
	}
	for stray := range strays {
		if r.strays[stray] {
			_ = r.s.o.SyncLogs.Remove(ctx, stray.id, []honeyant.StoreID{stray.store}) // likewise
		}
	}
	r.strays = strays
}
