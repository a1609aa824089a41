package clustertest_test

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/clustertest"
	"github.com/honeyant/honeyant/kv"
	"github.com/honeyant/honeyant/kv/pebblekv"
)

// Fake time stands still while a goroutine waits for a lock, so a delay under one never ends.
func TestSlowDiskDelaysNoSyncUnderALock(t *testing.T) {
	const sync = time.Second
	clustertest.Run(t, clustertest.Options{Nodes: 1}, func(c *clustertest.Cluster) {
		disk := c.Host(1).Disk
		for _, wal := range []bool{false, true} {
			db, err := pebblekv.Open("/scratch", pebblekv.Options{FS: disk.Files(), WAL: wal})
			mustAll(c, err)
			disk.Slow(sync)
			began, want := time.Now(), time.Duration(0)
			if wal {
				var b kv.Batch
				b.Put([]byte("key"), []byte("value"))
				mustAll(c, db.ApplySync(&b))
				want = sync
			}
			mustAll(c, db.Close())
			if took := time.Since(began); took != want {
				t.Errorf("WAL %v: took %v, want %v", wal, took, want)
			}
			disk.Undo()
		}
	})
}
