package vfs_test

import (
	"context"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
)

// grudging is a session whose next requests for exclusive leases are refused.
type grudging struct {
	*vfstest.Leased
	refusals atomic.Int64
}

func (g *grudging) DoLeased(ctx context.Context, op meta.Op, w meta.Want) (meta.Reply, meta.Held, error) {
	if op.Code() == meta.CodeTake && g.refusals.Add(-1) >= 0 {
		return &meta.TakeReply{}, meta.Held{}, nil
	}
	return g.Leased.DoLeased(ctx, op, w)
}

// A request for the lease fails while the lease of an earlier attempt is being returned.
func TestARefusedLeaseDoesNotMeanUnused(t *testing.T) {
	for refusals := range int64(4) {
		synctest.Test(t, func(t *testing.T) {
			c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
			s := &grudging{Leased: c.NewLeased(t, nil)}
			here := vfs.Observer{Volume: c.Open(t, func(o *vfs.Options) { o.Meta = s })}
			other, _ := c.OpenLeased(t, nil)
			there := vfstest.OverVolume(other)
			vfstest.WriteFile(t, there, "program", []byte("text"))
			a, err := there.Stat("program")
			if err != nil {
				t.Fatal(err)
			}
			f, err := there.Open("program", os.O_RDONLY)
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * time.Second)

			s.refusals.Store(refusals)
			if !here.UsedElsewhere(t.Context(), a.Ino) {
				t.Errorf("after %d refusals, an open file counts as unused", refusals)
			}
			if err := f.Close(); err != nil {
				t.Fatal(err)
			}
			if here.UsedElsewhere(t.Context(), a.Ino) {
				t.Error("a closed file counts as used")
			}
		})
	}
}
