package mounts

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/holder"
	"github.com/honeyant/honeyant/filesystem/vfs"
)

// A takeover may have much to store over a slow link. Starting it over would repeat that work, so
// its deadlines count from its last progress.

const (
	progressPoll = 500 * time.Millisecond
	// extendAfter is how much of its patience the holder uses up before it is asked for more.
	extendAfter = holder.Patience / 3
)

var errNoProgress = errors.New("the takeover of the last daemon's mounts makes no progress")

// takeover tracks the progress of the attempts to resume what the last daemon has left.
type takeover struct {
	volume atomic.Pointer[vfs.Volume] // of the present attempt; nil until it has a session

	// Used by one watch at a time:
	best     uint64    // the furthest that an attempt had come when the holder was last told
	extended time.Time // since when the holder's patience runs
}

func (t *takeover) progress() uint64 {
	if v := t.volume.Load(); v != nil {
		return 1 + vfs.HandoverOf(v).Progress()
	}
	return 0
}

// watch returns the context for an attempt. It ends with life. It outlasts ctx for as long as
// progress has risen within mountDeadline. extend is called while the attempt comes further than
// all before it. The caller must call stop.
func (t *takeover) watch(ctx, life context.Context, progress func() uint64, extend func()) (_ context.Context, stop func()) {
	attempt, cancel := context.WithCancelCause(life)
	ended, last := make(chan struct{}), progress()
	go func() {
		defer close(ended)
		tick := time.NewTicker(progressPoll)
		defer tick.Stop()
		var moved time.Time
		for due := ctx.Done(); ; {
			select {
			case <-attempt.Done():
				return
			case <-due:
				due = nil
			case <-tick.C:
			}
			now := progress()
			if now > last {
				moved = time.Now()
			}
			if last = now; now > t.best && time.Since(t.extended) >= extendAfter {
				t.best, t.extended = now, time.Now()
				extend()
			}
			if ctx.Err() != nil && time.Since(moved) >= mountDeadline {
				cancel(errors.Join(errNoProgress, context.Cause(ctx)))
			}
		}
	}()
	return attempt, func() {
		cancel(nil)
		<-ended
	}
}

// patiently returns the context for a step of the takeover. opening is held.
func (m *Table) patiently(ctx context.Context) (_ context.Context, stop func()) {
	o := &m.outliving
	client := o.client()
	if client == nil || !o.inherits() {
		return ctx, func() {}
	}
	return o.takeover.watch(ctx, m.life, o.takeover.progress, func() {
		m.o.Log.Info("still taking over from the last daemon; programs wait")
		if err := client.Extend(); err != nil {
			m.o.Log.Warn("cannot ask the holder to wait", "error", err)
		}
	})
}

// cutShort returns the error of a step as Unavailable if its context has ended, so that the step is
// tried again.
func cutShort(ctx context.Context, err error) error {
	if err == nil || ctx.Err() == nil || errors.Is(err, honeyant.Unavailable) {
		return err
	}
	return honeyant.E("node.mounts", honeyant.Unavailable, "", err)
}
