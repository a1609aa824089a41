package sim_test

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
	"github.com/honeyant/honeyant/test/sim"
)

// Fake time stands still while a goroutine waits for a lock, so a delay under one never ends.
func TestSlowDiskDelaysNoSyncUnderALock(t *testing.T) {
	const sync = time.Second
	sim.Run(t, sim.Options{Nodes: 1}, func(c *sim.Cluster) {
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
