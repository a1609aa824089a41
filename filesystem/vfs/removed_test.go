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
	"github.com/honeyant/honeyant/meta"
)

// slowUnlinks delays the reply to each Unlink.
type slowUnlinks struct{ vfs.Meta }

func (s slowUnlinks) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	if _, is := op.(*meta.Unlink); is {
		defer time.Sleep(200 * time.Millisecond)
	}
	return s.Meta.Do(ctx, op)
}

func TestOpenDuringAnUnlinkIsNotStale(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 1, 1<<30)
		v := c.Open(t, func(o *vfs.Options) { o.Meta = slowUnlinks{c.NewSession(t)} })
		ino := save(t, v, honeyant.RootIno, "f", []byte("x"))
		time.Sleep(5 * time.Second)
		var remover sync.WaitGroup
		defer remover.Wait()
		remover.Go(func() {
			if err := v.Unlink(bg, honeyant.RootIno, "f"); err != nil {
				t.Error(err)
			}
		})
		time.Sleep(100 * time.Millisecond)
		if _, err := v.Open(bg, ino, vfs.OpenFlags{Read: true}); honeyant.KindOf(err) != honeyant.NotExist {
			t.Error(err)
		}
	})
}
