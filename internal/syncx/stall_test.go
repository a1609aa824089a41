package syncx_test

import (
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/internal/syncx"
)

func TestHangingWorkIsBoundedAndLeftBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := syncx.NewStallGuard(3)
		thaw := make(chan struct{})
		var begun atomic.Int32
		for range 10 {
			err := g.Do(time.Second, func(c *syncx.StallCaller) error {
				begun.Add(1)
				<-thaw
				return c.With(func() { t.Error("the work reaches a caller that has gone") })
			})
			if !errors.Is(err, syncx.ErrHangs) || !g.Hangs() {
				t.Errorf("got %v; hangs: %v", err, g.Hangs())
			}
		}
		close(thaw)
		synctest.Wait()
		if begun.Load() != 3 || g.Hangs() {
			t.Errorf("%d have begun; hangs: %v", begun.Load(), g.Hangs())
		}
	})
}

func TestSlowWorkIsAwaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		steps := 0
		err := syncx.NewStallGuard(1).Do(time.Second, func(c *syncx.StallCaller) error {
			for range 10 {
				time.Sleep(900 * time.Millisecond)
				c.With(func() { steps++ })
			}
			return io.EOF
		})
		if err != io.EOF || steps != 10 {
			t.Errorf("got %v after %d steps", err, steps)
		}
	})
}
