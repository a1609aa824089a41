package vfs_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
)

// brokenLink lets the first write reach one store only, which dies while the other is waited for.
type brokenLink struct {
	vfs.Chunks
	writes int
}

func (b *brokenLink) Write(ctx context.Context, id honeyant.ChunkID, data []byte, targets []honeyant.StoreID,
	next func([]honeyant.StoreID) (honeyant.StoreID, bool)) (honeyant.ChunkRef, error) {
	if b.writes++; b.writes == 1 {
		targets = targets[:1]
		defer time.Sleep(2 * time.Second)
	}
	return b.Chunks.Write(ctx, id, data, targets, next)
}

func (*brokenLink) Verify(context.Context, honeyant.StoreID, honeyant.ChunkID, honeyant.Generation) (honeyant.ChunkSum, error) {
	return honeyant.ChunkSum{}, honeyant.Unavailable
}

func TestOnlyCopyOnAStoreThatDiedIsWrittenAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		link := &brokenLink{}
		v, _ := vfstest.NewSyncLogCluster(t, 2, 1<<30).OpenLeased(t, func(o *vfs.Options) { link.Chunks, o.Chunks = o.Chunks, link })
		if err := saveSynced(v, honeyant.RootIno, "file", pattern(70_000, 1), false); err != nil || link.writes != 2 {
			t.Errorf("%d writes, %v; want 2", link.writes, err)
		}
	})
}
