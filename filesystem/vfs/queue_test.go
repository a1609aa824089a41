package vfs

import (
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/honeyant/honeyant"
)

// In whatever order uploads end, exactly the writebacks before the first failed one are committed,
// in order, and no buffer is released while an upload reads it.
func TestQueueCommitsAPrefix(t *testing.T) {
	const count = 6
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		q := &writebackQueue{mu: new(sync.Mutex)}
		var all, committed, released []*writeback
		q.steps = &writebackSteps{
			upload: func(*writeback) bool { return true },
			commit: func(batch []*writeback, _ bool) func() {
				return func() {
					committed = append(committed, batch...)
					q.complete(len(batch))
				}
			},
			lose: func(w *writeback) { q.fail(w.err) },
			release: func(w *writeback) {
				if w.state == uploading {
					t.Errorf("seed %d: released during the upload", seed)
				}
				released = append(released, w)
			},
			start: func(func()) bool { return false },
		}
		for n := range count {
			all = append(all, &writeback{runs: DirtyRuns{{Off: random.Int64N(count), N: 1}}, done: make(chan struct{})})
			q.add(all[n])
		}
		failed, done := random.IntN(count+1), 0
		for _, n := range random.Perm(count) {
			var err error
			if n == failed {
				err = honeyant.NoSpace
			}
			q.uploadDone(all[n], err, func() { done++ })
		}
		if !slices.Equal(committed, all[:failed]) || !slices.Equal(released, all) || done != count {
			t.Errorf("seed %d: upload %d failed; %d committed, %d released, %d done", seed, failed, len(committed), len(released), done)
		}
	}
}
