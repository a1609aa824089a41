package meta

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta/history"
	"github.com/honeyant/honeyant/meta/lease"
)

// prepareView makes the sessions flush their closed files, so that the snapshot includes them.
func (t *leadership) prepareView(ctx context.Context) error {
	if err := NeedLevel(t.l.state.Level(), feature.Views); err != nil {
		return err
	}
	return t.flushSessions(ctx)
}

// vacate checks that nothing in a view is open. It first recalls the leases, because a file opened
// under a lease is not registered.
func (t *leadership) vacate(ctx context.Context, o *DropView) error {
	w, err := history.Find(t.l.state.View(), o.Volume, o.Base)
	if err != nil || w.Home == 0 {
		return err
	}
	inside := func(f lease.OpenFile) bool { return f.Volume == o.Volume && w.Owns(uint64(f.Ino)) }
	free, err := t.poll(ctx, 2*t.ttls.longest(), func() bool { return !t.leases.RecallWhere(inside) })
	if err == nil && (!free || t.opens.Any(inside)) {
		err = honeyant.E("meta.DropView", honeyant.Conflict, w.Name, errors.New("a file in it is open"))
	}
	return err
}

// poll waits for a condition, and reports whether it came true within limit.
func (t *leadership) poll(ctx context.Context, limit time.Duration, done func() bool) (bool, error) {
	for began := time.Now(); !done(); {
		if t.ctx.Err() != nil || wait.For(ctx, 5*time.Millisecond) != nil {
			return false, honeyant.E("meta.Do", honeyant.Unavailable, "", cmp.Or(ctx.Err(), errLeadershipLost))
		}
		if time.Since(began) > limit {
			return false, nil
		}
	}
	return true, nil
}
