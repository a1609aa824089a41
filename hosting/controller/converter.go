// This file lets each hosting member offer to run the conversion after an upgrade, since the leader
// may have no mount. A lock picks one. Members keep offering until the registry says that it is
// done.

package controller

import (
	"context"
	"log/slog"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// ConvertArgument is the command of this program that calls convert.Run.
	ConvertArgument = "convert"
	// readyPace is how often a member checks whether it may convert. That needs no call.
	readyPace = 500 * time.Millisecond
	// firstConversionRetry is long, since a try may restart a program.
	firstConversionRetry = 10 * time.Second
	// longestConversionRetry is the most time between two tries.
	longestConversionRetry = 10 * time.Minute
)

// Converter is one machine's part in the conversion.
type Converter struct {
	Colony  registry.Client
	Allowed func() (_ spec.AllowedRoles, changed <-chan struct{})
	// IsInForce reports whether the colony has the level of the conversion.
	IsInForce, IsMounted func() bool
	// Convert has convert.Run called.
	Convert func(context.Context) error
	Log     *slog.Logger
}

// Run returns when the conversion is done, or ctx ends.
func (c *Converter) Run(ctx context.Context) {
	for failures := 0; ctx.Err() == nil; {
		allowed, changed := c.Allowed()
		if !allowed.Sites && !allowed.Services {
			select {
			case <-changed:
			case <-ctx.Done():
			}
			continue
		}
		err := c.offer(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		c.Log.Warn("the conversion after the upgrade is not finished", "error", err)
		_ = wait.For(ctx, wait.Nth(failures, firstConversionRetry, longestConversionRetry)) // the loop sees the end
		failures++
	}
}

func awaitTrue(ctx context.Context, holds func() bool) error {
	for !holds() {
		if err := wait.For(ctx, readyPace); err != nil {
			return err
		}
	}
	return nil
}

func (c *Converter) offer(ctx context.Context) error {
	if err := awaitTrue(ctx, c.IsInForce); err != nil {
		return err
	}
	colony := registry.Client{Call: Patient(c.Colony.Call)}
	state, err := spec.LoadConversion(ctx, colony)
	if err != nil || state.Done {
		return err
	}
	hosts, err := spec.HostsAnything(ctx, colony)
	if err != nil {
		return err
	}
	if !hosts {
		return spec.Conversion{Done: true}.Save(ctx, colony)
	}
	if err := awaitTrue(ctx, c.IsMounted); err != nil {
		return err
	}
	return c.Convert(ctx)
}
