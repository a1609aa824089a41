package vfs

import (
	"context"
	"errors"
	"sync"

	"github.com/honeyant/honeyant/internal/syncx"
)

// background runs the goroutines that a volume waits for when it closes. It is safe for concurrent
// use.
type background struct {
	ctx    context.Context // canceled to stop them
	cancel context.CancelCauseFunc
	wg     sync.WaitGroup

	mu     *syncx.SpinMutex // the volume's lock; guards closed
	closed bool
}

func newBackground(mu *syncx.SpinMutex) *background {
	bg := &background{mu: mu}
	bg.ctx, bg.cancel = context.WithCancelCause(context.Background())
	return bg
}

var errClosed = errors.New("the volume is closed")

// start runs fn in a goroutine that Close waits for. It returns false if the volume is closed.
func (bg *background) start(fn func()) bool {
	bg.mu.Lock()
	defer bg.mu.Unlock()
	if bg.closed {
		return false
	}
	bg.wg.Go(fn)
	return true
}

// stop cancels the goroutines and waits for them. again is true if it was called before.
func (bg *background) stop() (again bool) {
	bg.mu.Lock()
	again, bg.closed = bg.closed, true
	bg.mu.Unlock()
	bg.cancel(errClosed)
	bg.wg.Wait()
	return again
}
