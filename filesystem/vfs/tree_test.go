package vfs_test

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
)

// Over a slow link a small tree costs a few round trips, not some for each directory.
func TestTreeOverASlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const roundTrip, files = 100 * time.Millisecond, 166
		c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
		near, _ := c.OpenLeased(t, nil)
		dirs := []honeyant.Ino{mkdir(t, near, honeyant.RootIno, "top")}
		for n := range 30 {
			dirs = append(dirs, mkdir(t, near, dirs[n/4], fmt.Sprint("d", n)))
		}
		want := map[string][]byte{}
		for n := range files {
			name := fmt.Sprint("f", n)
			want[name] = pattern(100+n*97, n)
			save(t, near, dirs[n%len(dirs)], name, want[name])
		}
		time.Sleep(2 * time.Second)
		far, s := c.OpenLeased(t, nil)
		s.Around.Store(new(func(_ meta.Op, do func()) { do(); time.Sleep(roundTrip) }))
		c.Chunks.BeforeRead.Store(new(func(context.Context, honeyant.ChunkRef, int, uint32) error { time.Sleep(roundTrip); return nil }))
		got := map[string][]byte{}
		var walk func(dir honeyant.Ino)
		walk = func(dir honeyant.Ino) {
			for _, entry := range names(t, far, dir) {
				name := first(entry)
				if a := lookup(t, far, dir, name); a.IsDir() {
					walk(a.Ino)
				} else {
					got[name] = load(t, far, a.Ino)
				}
			}
		}
		began := time.Now()
		walk(dirs[0])
		trips := int(time.Since(began) / roundTrip)
		t.Logf("%d round trips", trips)
		if !maps.EqualFunc(got, want, bytes.Equal) || trips > 20 {
			t.Errorf("%d files in %d round trips", len(got), trips)
		}
	})
}
