// This file makes clusters in memory whose volumes use sync logs, as in a daemon.

package vfstest

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/storage/maintenance"
)

// NewSyncLogCluster is NewCluster at the newest format level, with Logs and their replay.
func NewSyncLogCluster(tb testing.TB, nodes int, capacity int64) *Cluster {
	tb.Helper()
	return NewSyncLogClusterAt(tb, nodes, capacity, wire.Newest)
}

// NewSyncLogClusterAt is NewSyncLogCluster at another format level.
func NewSyncLogClusterAt(tb testing.TB, nodes int, capacity int64, level wire.Level) *Cluster {
	tb.Helper()
	c := NewClusterAt(tb, nodes, capacity, level)
	logs := &SyncLogs{chunks: c.Chunks, copies: map[place]*logCopy{}}
	c.Level, c.SyncLogs = level, logs
	s, err := maintenance.Start(context.Background(), maintenance.Options{
		Meta: c.Leader.Direct(), Data: c.Chunks, Map: c.Map, Logs: c.Leader, SyncLogs: logs,
		Steer: func(worker.Job) (bool, float64) { return true, 0 }, // replays are no job, so they run
	})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = s.Close() })
	return c
}

// SyncLogsOf returns the logs of a cluster from NewSyncLogCluster.
func SyncLogsOf(c *Cluster) *SyncLogs { return c.SyncLogs.(*SyncLogs) }

// SyncLogs are the sync logs on all stores. They are safe for concurrent use.
type SyncLogs struct {
	Appends, Replays atomic.Int64

	chunks *Chunks
	mu     sync.Mutex // guards copies, and its entries
	copies map[place]*logCopy
}

type place struct {
	id    honeyant.ChunkID
	store honeyant.StoreID
}

type logCopy struct {
	records [][]byte
	last    uint64
	sealed  bool
}

// each calls do with a log's copy on each store, until one fails.
func (ls *SyncLogs) each(id honeyant.ChunkID, stores []honeyant.StoreID, do func(*logCopy) error) error {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for _, store := range stores {
		l := ls.copies[place{id, store}]
		if ls.chunks.Failing(store) {
			return honeyant.Unavailable
		} else if l == nil {
			return honeyant.NotExist
		} else if err := do(l); err != nil {
			return err
		}
	}
	return nil
}

// Create implements vfs.SyncLogs.
func (ls *SyncLogs) Create(_ context.Context, id honeyant.ChunkID, stores []honeyant.StoreID) error {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for _, store := range stores {
		ls.copies[place{id, store}] = new(logCopy)
	}
	return nil
}

// Append implements vfs.SyncLogs.
func (ls *SyncLogs) Append(_ context.Context, id honeyant.ChunkID, stores []honeyant.StoreID, seq uint64, restart bool, record []byte) error {
	ls.Appends.Add(1)
	return ls.each(id, stores, func(l *logCopy) error {
		if l.sealed || seq != l.last+1 {
			return honeyant.Stale
		} else if restart {
			l.records = nil
		}
		l.records, l.last = append(l.records, record), seq
		return nil
	})
}

// Remove implements vfs.SyncLogs.
func (ls *SyncLogs) Remove(_ context.Context, id honeyant.ChunkID, _ []honeyant.StoreID) error {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	maps.DeleteFunc(ls.copies, func(p place, _ *logCopy) bool { return p.id == id })
	return nil
}

// Seal implements maintenance.SyncLogs.
func (ls *SyncLogs) Seal(_ context.Context, id honeyant.ChunkID, store honeyant.StoreID) (last uint64, err error) {
	err = ls.each(id, []honeyant.StoreID{store}, func(l *logCopy) error {
		l.sealed, last = true, l.last
		return nil
	})
	return last, err
}

// Read implements maintenance.SyncLogs, for a sealed log.
func (ls *SyncLogs) Read(_ context.Context, id honeyant.ChunkID, store honeyant.StoreID) (last uint64, records [][]byte, err error) {
	ls.Replays.Add(1)
	err = ls.each(id, []honeyant.StoreID{store}, func(l *logCopy) error {
		last, records = l.last, slices.Clone(l.records)
		return nil
	})
	return last, records, err
}

// List implements maintenance.SyncLogs. It lists nothing, so no sweep removes a log.
func (*SyncLogs) List(context.Context, honeyant.StoreID) ([]honeyant.ChunkID, error) { return nil, nil }
