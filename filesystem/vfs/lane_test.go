package vfs_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/wait"
)

// smallChunksOnly is a link that fails large chunks after a delay, and a number of small ones.
type smallChunksOnly struct {
	vfs.Chunks
	delay  time.Duration
	mended atomic.Bool
	resets atomic.Int64
}

// Write implements vfs.Chunks.
func (s *smallChunksOnly) Write(ctx context.Context, id honeyant.ChunkID, data []byte, targets []honeyant.StoreID,
	next func([]honeyant.StoreID) (honeyant.StoreID, bool)) (honeyant.ChunkRef, error) {
	switch {
	case s.mended.Load():
	case len(data) > 1<<20:
		return honeyant.ChunkRef{}, honeyant.E("test", honeyant.Unavailable, "", wait.For(ctx, s.delay))
	case s.resets.Add(-1) >= 0:
		return honeyant.ChunkRef{}, honeyant.E("test", honeyant.Unavailable, "", nil)
	}
	return s.Chunks.Write(ctx, id, data, targets, next)
}

func TestOneChunkDoesNotCloseItsLane(t *testing.T) {
	for name, c := range map[string]struct {
		delay, after time.Duration
		resets       int64
	}{
		"it is slow, and another fails once": {time.Hour, 1500 * time.Millisecond, 1},
		"it has timed out":                   {time.Hour, 35 * time.Second, 0},
		"it keeps failing":                   {0, 40300 * time.Millisecond, 0},
		"so does another, once":              {0, 40300 * time.Millisecond, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := vfstest.NewSyncLogCluster(t, 3, 1<<30)
				link := &smallChunksOnly{Chunks: cluster.Chunks, delay: c.delay}
				v, _ := cluster.OpenLeased(t, func(o *vfs.Options) { o.Chunks, o.Deadline = link, 30*time.Second })
				large, small := create(t, v, "large"), create(t, v, "small")
				write(t, large, pattern(2<<20, 1), 0)
				time.Sleep(c.after)
				link.resets.Store(c.resets)
				began := time.Now()
				err := writeSynced(small, pattern(20_000, 2), 0)
				if took := time.Since(began); err != nil || took >= 5*time.Second {
					t.Errorf("the sync took %v; error %v", took, err)
				}
				link.mended.Store(true)
				time.Sleep(31 * time.Second)
				if err := errors.Join(v.Sync(bg), large.Release(bg, 0), small.Release(bg, 0)); err != nil {
					t.Error(err)
				}
			})
		})
	}
}
