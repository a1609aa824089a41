// This file lets a process wait on its own machine for a change in the registry. The leader's
// notice is only a hint, so a watch also asks every recheckEvery.

package registrar

import (
	"context"
	"sync"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/internal/host/socket"
	"github.com/honeyant/honeyant/internal/worker"
)

const (
	recheckEvery = 15 * time.Second
	longestWatch = time.Minute
	// stampDeadline ends the wait for a dead leader.
	stampDeadline = 3 * time.Second
)

// Watcher answers registry.Client.Watch on any machine. Safe for concurrent use.
type Watcher struct {
	Ask func(ctx context.Context, method string, params, result any) error // runs a leader's command

	mu      sync.Mutex
	changed chan struct{} // closed by Notify
}

// Notify makes the watches ask again.
func (w *Watcher) Notify() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.changed != nil {
		close(w.changed)
		w.changed = nil
	}
}

// Next returns a channel that the next notice closes.
func (w *Watcher) Next() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.changed == nil {
		w.changed = make(chan struct{})
	}
	return w.changed
}

// Watch returns the stamp of a prefix once it is not the seen one, or after longestWatch.
func (w *Watcher) Watch(ctx context.Context, q registry.Query) (uint64, error) {
	for began := time.Now(); ; {
		changed := w.Next() // before the question, or a change could fall in between
		stamp, err := w.stamp(ctx, q)
		if err != nil || stamp != q.Seen || time.Since(began) >= longestWatch-recheckEvery/2 {
			return stamp, err
		}
		select {
		case <-changed:
		case <-worker.After(recheckEvery):
		case <-socket.ShuttingDown(ctx):
			return stamp, nil
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
}

func (w *Watcher) stamp(ctx context.Context, q registry.Query) (stamp uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, stampDeadline)
	defer cancel()
	err = registry.StampMethod.Call(ctx, w.Ask, q, &stamp)
	return stamp, err
}
