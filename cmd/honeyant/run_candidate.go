//go:build linux && !desk

// This file lets the runner of a stored service report its machine's checks and its database's
// settings to the leader. Plain `honeyant run` reports none of that, and so ends with its command.

package main

import (
	"context"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/database"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/supervisor"
)

// standFor lets the board place a stored service on this machine.
func (f *runFlags) standFor(ctx context.Context, colony *failover.Client, c *supervisor.Candidate) {
	if f.latest == nil {
		return
	}
	if r, err := database.RecipeNamed(f.def.Recipe); err == nil && colony.Health != nil {
		colony.Health.Greets = func() bool { return r.Answers(failover.Address(f.port)) }
		c.Settings = func(ctx context.Context) *spec.Problem { return database.CheckSettings(ctx, c.Dir, f.def) }
	}
	if colony.Health != nil {
		colony.Health.Answered = f.data.Answered
	}
	c.Note = f.data.StartNote(*f.def)
	c.SharedNote = func(ctx context.Context) string { return f.data.SharedNote(ctx, *f.def) }
	c.Start(ctx)
	colony.Candidate, colony.Judged = c, c.Judged
}
