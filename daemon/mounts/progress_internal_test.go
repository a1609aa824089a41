package mounts

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/holder"
)

// attempt runs one whose progress rises each second for the given time. It returns how long the
// attempt lasted, and the longest time for which the holder heard nothing while it rose.
func attempt(t *testing.T, over *takeover, rises time.Duration) (lasted, silence time.Duration) {
	began := time.Now()
	told := began
	parent, cancel := context.WithTimeout(t.Context(), mountDeadline)
	defer cancel()
	ctx, stop := over.watch(parent, t.Context(),
		func() uint64 { return uint64(min(time.Since(began), rises) / time.Second) },
		func() { silence, told = max(silence, time.Since(told)), time.Now() })
	<-ctx.Done()
	stop()
	if err := cutShort(ctx, context.Cause(ctx)); !errors.Is(err, honeyant.Unavailable) || errors.Is(err, context.Canceled) {
		t.Errorf("the attempt ends with %v", err)
	}
	return time.Since(began), max(silence, began.Add(rises).Sub(told))
}

func TestATakeoverLastsWhileItMakesProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		over := &takeover{extended: time.Now()}
		if lasted, _ := attempt(t, over, 0); lasted != mountDeadline || over.best != 0 {
			t.Errorf("without progress it lasts %v, and the holder is told of %d", lasted, over.best)
		}
		const long = 5 * time.Minute
		if lasted, silence := attempt(t, over, long); lasted != long+mountDeadline || silence >= holder.Patience/2 {
			t.Errorf("with progress it lasts %v, and the holder hears nothing for %v", lasted, silence)
		}
		if _, silence := attempt(t, over, long); silence != long {
			t.Error("an attempt that only repeats the last one keeps the holder waiting")
		}
	})
}
