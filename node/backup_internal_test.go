package node

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

func TestSilentBucketDoesNotHoldBackABackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := colonyOf("vs")
		m.Stores = append(m.Stores, honeyant.Store{ID: 2, Node: honeyant.BucketNode(2), State: honeyant.StoreActive})
		b := &backupPrep{log: discard, tracked: always(m),
			direct: doerFunc(func(meta.Op) (meta.Reply, error) { return nil, honeyant.Unavailable }),
			owned:  func(ctx context.Context, _ honeyant.StoreID) error { <-ctx.Done(); return ctx.Err() }}
		began := time.Now()
		if b.prepare(t.Context()); time.Since(began) != markerTimeout {
			t.Errorf("it took %v", time.Since(began))
		}
	})
}
