package metaclient_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// A new leader changes nothing until each session has dropped what it cached under the old one.
func TestCachesAreDroppedBeforeANewLeaderChanges(t *testing.T) {
	for name, exclusive := range map[string]bool{"shared leases": false, "exclusive leases": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := founded(t)
				reader, writer := c.open(c.options()), c.open(c.options())
				var drops atomic.Int32
				reader.WatchExpiry(func() {
					time.Sleep(300 * time.Millisecond)
					if _, left := reader.LeaseLeft(); left > 0 {
						t.Errorf("new leases are valid for %v while the old caches are in use", left)
					}
					drops.Add(1)
				})
				if exclusive {
					reader.WatchExclusive(meta.ExclusiveHandler{Held: func() []lease.ReclaimedFile { return nil }})
				}
				reader.Watch(func([]lease.OpenFile) {})
				time.Sleep(2 * time.Second)
				must(t, reader, &meta.GetAttr{Volume: 1, Ino: 1})
				if _, left := reader.LeaseLeft(); left == 0 || drops.Load() != 0 {
					t.Fatalf("the first leases last %v, after %d drops", left, drops.Load())
				}

				c.stop(0)
				c.lead(1)
				began := time.Now()
				must(t, writer, create("new"))
				if took := time.Since(began); drops.Load() != 1 || took >= 1500*time.Millisecond {
					t.Errorf("the change took %v, and followed %d drops", took, drops.Load())
				}
				time.Sleep(time.Second)
				if _, left := reader.LeaseLeft(); left == 0 || drops.Load() != 1 {
					t.Errorf("the new leases last %v, after %d drops", left, drops.Load())
				}
			})
		})
	}
}
