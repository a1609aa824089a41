package vfs_test

import (
	"bytes"
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
)

// Closed files are stored as soon as they fill a pack. No time passes here, so the flusher is idle,
// and all changes fit into one Flush.
func TestClosedFilesLeaveInFullPacks(t *testing.T) {
	for _, want := range []struct {
		name        string
		files, size int
		remove      bool
		chunks      int64
	}{
		{name: "three packs and a rest", files: 350, size: 10_000, chunks: 3},
		{name: "less than a pack", files: 100, size: 10_000},
		{name: "tiny files", files: 450, size: honeyant.InlineLimit},
		{name: "temporary files", files: 350, size: 10_000, remove: true},
	} {
		t.Run(want.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, a, b, d := settled(t)
				proveQuick(t, a, d)
				beginRun(t, a, d)
				before := c.Chunks.Writes.Load()
				for n := range want.files {
					save(t, a, d, fmt.Sprint("f", n), pattern(want.size, n))
					synctest.Wait()
					if want.remove {
						if err := a.Unlink(bg, d, fmt.Sprint("f", n)); err != nil {
							t.Fatal(err)
						}
					}
				}
				if chunks := c.Chunks.Writes.Load() - before; chunks != want.chunks {
					t.Errorf("%d chunks are stored, want %d", chunks, want.chunks)
				}
				for n := 0; n < want.files && !want.remove; n++ {
					sees(t, b, d, fmt.Sprint("f", n), pattern(want.size, n))
				}
			})
		})
	}
}

// The machine loses its power right after a sync that found packs queued. The synced file is whole,
// and so is each file that another one has followed.
func TestCrashAmongQueuedPacks(t *testing.T) {
	const storeTime, files, size = 100 * time.Millisecond, 120, 64 << 10
	for _, synced := range []int{0, files / 2, files - 20, files - 1} { // stored, queued, last in the queue, dirty
		synctest.Test(t, func(t *testing.T) {
			c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
			a, cut := wire(t, c)
			d := mkdir(t, a, honeyant.RootIno, "d")
			proveQuick(t, a, d)
			slow := func(context.Context, honeyant.ChunkID, int) error { time.Sleep(storeTime); return nil }
			c.Chunks.BeforeWrite.Store(&slow)
			for n := range files {
				save(t, a, d, fmt.Sprint("f", n), pattern(size, n))
				synctest.Wait()
			}
			f, err := a.Open(bg, lookup(t, a, d, fmt.Sprint("f", synced)).Ino, vfs.OpenFlags{Read: true})
			if err == nil {
				err = f.Fsync(bg, false)
			}
			if cut.Store(true); err != nil {
				t.Fatal(err)
			}
			b, _ := c.OpenLeased(t, nil)
			for n := range files {
				got := load(t, b, lookup(t, b, d, fmt.Sprint("f", n)).Ino)
				left := len(got) == 0 && n != synced && n == files-1
				if !left && !bytes.Equal(got, pattern(size, n)) {
					t.Fatalf("after a sync of file %d, file %d has %d wrong bytes", synced, n, len(got))
				}
			}
		})
	}
}
