package daemon

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/kvtest"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	stored "github.com/honeyant/honeyant/meta/record"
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

func TestBackupReplaysALogThatSlippedPastThePause(t *testing.T) {
	for _, c := range []struct {
		replayedBy int // the pause
		open       bool
	}{{1, false}, {2, false}, {3, true}} {
		db, key := kvtest.NewMem(), stored.InoKey(stored.TabSyncLog, 1, 7)
		log := stored.SyncLog{ID: honeyant.ChunkID{1}, Stores: []honeyant.StoreID{1}}
		pauses, paused, uses := 0, 0, 0
		b := &backupPrep{log: discard, aside: func(use func(kv.Reader) error) error { return use(db) }}
		b.pause = func(context.Context) (func(), error) {
			if paused != pauses {
				t.Errorf("%+v: another log could begin between two tries", c)
			}
			pauses, paused = pauses+1, paused+1
			change := kv.Change{Key: key, Value: wire.Newest.Marshal(log.Fields), Delete: pauses >= c.replayedBy}
			return sync.OnceFunc(func() { paused-- }), db.Apply(kv.BatchOf([]kv.Change{change}))
		}
		err := b.copyState(t.Context(), func(state kv.Reader) error {
			open, err := meta.HasOpenLogs(state)
			if uses++; open != c.open || paused != 0 {
				t.Errorf("%+v: the copy has an open log: %v; %d pauses last", c, open, paused)
			}
			return err
		})
		if err != nil || uses != 1 {
			t.Errorf("%+v: %d backups: %v", c, uses, err)
		}
	}
}
