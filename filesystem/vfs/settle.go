package vfs

import (
	"time"

	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
)

// settleEvery is the time between two looks at the session's low-water mark.
const settleEvery = 30 * time.Second

// runSettler tells the leader the low-water mark once that has stopped moving. Until then the
// leader rewrites none of the last chunks (rule 10). It runs until the volume is closed.
func (wr *writer) runSettler() {
	var of *session.Session
	var last, told uint64
	for {
		select {
		case <-worker.After(settleEvery):
		case <-wr.bg.ctx.Done():
			return
		}
		s := wr.link.Current()
		if s != of {
			of, last, told = s, 0, 1
		}
		mark := s.Chunks.LowWater()
		if mark == last && mark > told && !s.Over() {
			ctx, cancel := wr.o.within(wr.bg.ctx)
			if _, err := s.Meta.Do(ctx, &meta.Settle{LowWater: mark}); err == nil {
				told = mark
			}
			cancel()
		}
		last = mark
	}
}
