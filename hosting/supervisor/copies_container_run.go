// This file runs a container as a copy. Each copy has the DataWatch of any other project, which
// gets its image, starts it, watches its health and its layer, and prepares the next release.

package supervisor

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
)

// containerCopy is the part of an appCopy that only a container has.
type containerCopy struct {
	data   DataWatch
	wake   chan struct{}
	report atomic.Pointer[spec.ServiceReport]
}

// clearContainers ends those that have outlived their guards, or a power cut.
func (k *Copies) clearContainers(ctx context.Context) {
	s := k.Service
	s.Command = k.live.Load().Command
	if s.line() == nil {
		return
	}
	r, err := s.Load(ctx)
	if err != nil { // then each container that has written anything stays
		r = &spec.DataRecord{}
	}
	_ = s.protect(s.project(), r).End() // without an engine, the check of the machine fails too
}

// awaitEngine returns once the container could start here, and goes on checking until ctx ends. A
// later lack ends a copy that does not run, so that the board counts on it no more.
func (c *appCopy) awaitEngine(ctx context.Context, def *spec.Service) {
	k := &containerCopy{wake: make(chan struct{}, 1)}
	k.data.Service, k.data.Wake, k.data.copyPort = c.Service, k.wake, def.Port
	k.report.Store(&spec.ServiceReport{})
	c.container.Store(k)
	able := make(chan struct{})
	go func() {
		for ; ctx.Err() == nil; due(ctx, worker.Align(lookPace), k.wake) {
			var r spec.ServiceReport
			if !k.data.Runs() {
				r.Lacks = k.data.Lacks(ctx, def)
			}
			k.data.Describe(&r)
			k.report.Store(&r)
			wait.Wake(c.keeper.wake)
			switch {
			case len(r.Lacks) > 0 && wait.Over(able) && !k.data.Runs():
				c.stop()
			case len(r.Lacks) == 0 && !r.Preparing && !wait.Over(able):
				close(able)
			}
		}
	}()
	select {
	case <-able:
	case <-ctx.Done():
	}
}

// describe completes the report of a copy. k may be nil.
func (k *containerCopy) describe(r *spec.ServiceReport) {
	if k == nil {
		return
	}
	own := k.report.Load()
	r.Lacks = append(r.Lacks, own.Lacks...)
	r.Preparing = own.Preparing || r.Preparing && len(r.Lacks) == 0
	r.LocalData, r.Doubts, r.Faults, r.Warming = own.LocalData, own.Doubts, own.Faults, own.Warming
}

// answered is for failover.Health. k may be nil.
func (k *containerCopy) answered() {
	if k != nil {
		k.data.Answered()
	}
}

func (k *containerCopy) start(version uint64, command failover.GuardSpec, lock *failover.Lock, until time.Time) (*run, error) {
	command.Containers = k.data.project()
	if _, err := k.data.Start(version, command, lock, until); err != nil {
		return nil, err
	}
	return k.data.run.Load(), nil
}

// processes returns those in the container. k may be nil.
func (k *containerCopy) processes(ctx context.Context) []int {
	if k == nil {
		return nil
	}
	return proc.WithDescendants(ownProject(&k.data.Service).Processes(ctx)...)
}
