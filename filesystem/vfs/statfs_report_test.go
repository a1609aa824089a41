package vfs_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
)

// A new colony's map lists its stores before their first heartbeat.
func TestANewColonyDoesNotLookFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
		silent, reported := *c.Map(), time.Now().Add(500*time.Millisecond)
		silent.Stores = slices.Clone(silent.Stores)
		for i := range silent.Stores {
			silent.Stores[i].Used, silent.Stores[i].Available = 0, 0
		}
		v := c.Open(t, func(o *vfs.Options) {
			o.Map = func() *honeyant.Map {
				if time.Now().Before(reported) {
					return &silent
				}
				return c.Map()
			}
		})
		if s, err := v.StatFS(bg); err != nil || s.AvailBytes == 0 {
			t.Errorf("%+v, %v", s, err)
		}
	})
}
