// This file lets each hosting member offer to run each open procedure, until that has ended. A lock
// picks the one that works.

package controller

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// Argument is the command of this program that calls Client.Resume.
	Argument = "resume-change"
	// longestRetry is the most time between two tries of a procedure that is stuck.
	longestRetry = 5 * time.Minute
)

// Member is one machine's part in the procedures.
type Member struct {
	Colony  registry.Client
	Allowed func() (_ spec.AllowedRoles, changed <-chan struct{})
	// Resume has Client.Resume called for a directory.
	Resume func(ctx context.Context, dir string) error
	Log    *slog.Logger

	offered sync.Map // the IDs of the procedures
	offers  sync.WaitGroup
}

// Run returns when ctx ends.
func (m *Member) Run(ctx context.Context) {
	for ctx.Err() == nil {
		allowed, changed := m.Allowed()
		period, cancel := context.WithCancel(ctx)
		if allowed.Sites || allowed.Services {
			m.offers.Go(func() { m.Colony.Follow(period, procedurePrefix, m.read, nil) })
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
		cancel()
		m.offers.Wait()
	}
}

func (m *Member) read(ctx context.Context) error {
	open, err := OpenProcedures(ctx, m.Colony.Call)
	for _, p := range open {
		_, known := m.offered.LoadOrStore(p.ID, true)
		if !known {
			m.offers.Go(func() { m.offer(ctx, &p) })
		}
	}
	return err
}

func (m *Member) offer(ctx context.Context, p *Procedure) {
	defer m.offered.Delete(p.ID)
	for failures := 0; ; failures++ {
		err := m.Resume(ctx, p.Dir)
		if err == nil || ctx.Err() != nil {
			return
		}
		m.Log.Warn("cannot go on with a change", "of", p.Dir, "error", err)
		if wait.For(ctx, wait.Nth(failures, time.Second, longestRetry)) != nil {
			return
		}
	}
}
