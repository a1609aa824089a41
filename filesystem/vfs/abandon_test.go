package vfs_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
)

// A daemon that has no time left closes its volume with changes that were never sent.
func TestWhatAFailedCloseLeavesIsPublishedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		lost := map[string]int64{}
		c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
		v, _ := c.OpenLeased(t, func(o *vfs.Options) {
			o.OnLoss = func(l vfs.Loss) {
				mu.Lock()
				defer mu.Unlock()
				lost[l.Name] += l.Bytes
			}
		})
		d := mkdir(t, v, honeyant.RootIno, "d")
		save(t, v, d, "kept", pattern(10_000, 1))
		if err := v.Sync(bg); err != nil {
			t.Fatal(err)
		}
		c.SlowCommits(time.Second / 10)
		for _, name := range []string{"empty", "full"} {
			_, f, err := v.Create(bg, vfs.NewNode{Parent: d, Name: name, Mode: 0o644}, vfs.OpenFlags{Write: true}, false)
			if err != nil {
				t.Fatal(err)
			}
			if name == "full" {
				write(t, f, pattern(10_000, 1), 0)
			}
		}
		over, cancel := context.WithCancel(bg)
		cancel()
		if v.Close(over) == nil {
			t.Fatal("it closed without an error")
		}
		vfs.HandoverOf(v).Abandon()
		synctest.Wait()
		mu.Lock()
		defer mu.Unlock()
		_, kept := lost["kept"]
		if _, empty := lost["empty"]; kept || !empty || lost["full"] != 10_000 {
			t.Errorf("%v", lost)
		}
	})
}
