package vfs_test

import (
	"testing"

	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
)

// An epoch lasts through the writes and commits of one cache, and no longer.
func TestEpoch(t *testing.T) {
	const cache = "pages"
	f := create(t, vfstest.NewSyncLogCluster(t, 1, 1<<30).Open(t, nil), "f")
	defer closeFile(t, f)
	after := func(through any) uint64 {
		t.Helper()
		if _, err := f.WriteAt(bg, []byte("x"), 0, vfs.WriteFlags{Through: through}); err != nil {
			t.Fatal(err)
		}
		epoch := f.Epoch(cache)
		if err := f.Fsync(bg, false); err != nil {
			t.Fatal(err)
		}
		return epoch
	}
	first, same, none, next := after(cache), after(cache), after(nil), after(cache)
	if first == 0 || same != first || none != 0 || next <= first {
		t.Errorf("epochs %d, %d, %d and %d", first, same, none, next)
	}
}
