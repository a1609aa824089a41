package vfs

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
)

// lostLogs are the sync logs of files whose dirty bytes were dropped. This volume no longer knows
// what fsync has acknowledged, so it runs no operation until it has told the leader, which then
// makes it wait for the replay. It is safe for concurrent use.
type lostLogs struct {
	any     atomic.Bool
	telling syncx.Turn

	mu     sync.Mutex // guards untold
	untold []*meta.EndLog
}

func (ll *lostLogs) add(op *meta.EndLog) {
	ll.mu.Lock()
	defer ll.mu.Unlock()
	ll.untold = append(ll.untold, op)
	ll.any.Store(true)
}

// tell returns nil once the leader knows of all lost logs.
func (ll *lostLogs) tell(ctx context.Context, state *metacache.State, s *session.Session) error {
	if !ll.any.Load() {
		return nil
	}
	if err := ll.telling.Take(ctx); err != nil {
		return err
	}
	defer ll.telling.Give()
	for ll.any.Load() {
		ll.mu.Lock()
		op := ll.untold[0]
		ll.mu.Unlock()
		if _, err := state.Request(ctx, s, op); err != nil {
			if honeyant.KindOf(err) != honeyant.Fenced {
				err = honeyant.E("volume.SyncLog", honeyant.Unavailable, "", err)
			}
			return err
		}
		ll.mu.Lock()
		ll.untold = ll.untold[1:]
		ll.any.Store(len(ll.untold) > 0)
		ll.mu.Unlock()
	}
	return nil
}
