// This file reconnects an application after a load, since some programs connect only once. A load
// never causes a rollback, and publishes no site.

package deploy

import (
	"context"
	"errors"
	"slices"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
)

// endTrial keeps a release that has worked and is still watched. The leader would blame it for the
// errors during the load.
func endTrial(ctx context.Context, a *Application) error {
	all, err := registry.ListJSON[spec.Change](ctx, a.registry(), spec.ChangePrefix)
	if err != nil {
		return err
	}
	open := slices.DeleteFunc(all, func(c spec.Change) bool { return c.App != a.App.Name || !c.State.Open() })
	if slices.ContainsFunc(open, func(c spec.Change) bool { return c.State != spec.Working }) {
		return refusal("a change of %s is on trial, and has not worked yet; wait for its end, and try again", a.App.Name)
	}
	err = a.load(ctx) // a release may have been taken back while the dump was loading
	if err != nil || len(open) == 0 || !a.IsLive() || a.Current == nil {
		return err
	}
	_, err = keepLive(ctx, a, a.Live.Release) // this ends the trial, whatever its own result is
	return err
}

// reconnect restarts the application, and returns once it works.
func reconnect(ctx context.Context, a *Application) error {
	if !a.IsLive() || a.Current == nil {
		return nil
	}
	a.Say("Restarting it, and watching its answers...")
	named := a.Live.Release
	named.Restarts++
	change, err := keepLive(ctx, a, named)
	if err == nil && !controller.Works(change) {
		return errors.New(controller.Explain(change))
	}
	return err
}

// keepLive proposes the definitions that are live, in a change that is never taken back.
func keepLive(ctx context.Context, a *Application, named spec.Release) (spec.Change, error) {
	spec := a.Current.Spec
	spec.Sites = siteNames(a.Live)
	request := a.definitions(named, &spec, a.App.UID)
	request.Keep = true
	return a.Changes.Try(ctx, request)
}
