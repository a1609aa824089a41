// This file tells whether a starting service is working on files. In doubt it counts as working.

package supervisor

import (
	"context"
	"sync/atomic"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/worker"
)

// idleBytes between two looks are well below what the leader takes for work.
const idleBytes = 128 << 10

// Work notices that a service neither answers nor works. The zero value is ready.
type Work struct{ awaited, idle atomic.Bool }

// Describe completes a report. A command with local data may have processes that nobody knows of.
func (w *Work) Describe(r *spec.ServiceReport, runs bool) {
	awaited := runs && !r.Answers && len(r.LocalData) == 0
	w.awaited.Store(awaited)
	r.Idle = awaited && w.idle.Load()
}

// Watch looks at the service's processes until ctx ends.
func (w *Work) Watch(ctx context.Context, dir string, def *spec.Service) {
	var project compose.Project
	if len(def.Command) > 0 {
		project = compose.Of(dir, def.Command)
	}
	machine := &Candidate{Containers: project.Processes}
	var before int64
	for due(ctx, worker.Align(candidatePace), nil) {
		var now int64
		if w.awaited.Load() {
			for _, pid := range machine.Processes(ctx) {
				now += proc.Of(pid).Traffic()
			}
		}
		w.idle.Store(now > 0 && max(now-before, before-now) < idleBytes)
		before = now
	}
}
