// This file keeps a service stopped after an incomplete restore, since a database may damage
// partial data or serve wrong rows. Only StartIncomplete ends that pause.

package deploy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/internal/shell"
)

var errCutOff = errors.New("the restore from the trash was cut off, so files may be missing")

// isIncomplete reports whether a procedure waits for a person. It takes nil.
func isIncomplete(p *controller.Procedure) bool {
	var out ServiceRestored
	return p != nil && p.Kind == ServiceRestoreKind && p.Stuck != "" && json.Unmarshal(p.Notes, &out) == nil && out.Incomplete != ""
}

func (r *serviceRestoration) ifWhole(start func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		var out ServiceRestored
		_ = json.Unmarshal(r.procedure.Notes, &out) // the step before has written them
		if out.Incomplete == "" {
			return start(ctx)
		}
		r.procedure.Advice = "The service stays stopped. Restore another snapshot, or keep the files that are back. Then start it: honeyant service restart " +
			shell.Word(r.client.Mount+r.Services[0])
		return errors.New("the restore is incomplete: " + out.Incomplete)
	}
}

// removeIncomplete is for a restore without a record, whose pause ends with its command.
func (c *Colony) removeIncomplete(ctx context.Context, p *controller.Procedure, services []string) error {
	var keys []string
	for _, dir := range services {
		keys = append(keys, spec.ServiceKey(dir))
	}
	if _, err := c.Changes.Try(ctx, controller.Request{Drop: keys, Ends: p.PauseID(), Keep: true}); err != nil {
		return fmt.Errorf("%s\nThe service cannot be kept from starting with the files that are back: %w", p.Stuck, err)
	}
	return fmt.Errorf("%s\n%w", p.Stuck, ErrRemoved)
}

// ErrRemoved is a part of the error for an incomplete restore in a colony that is full.
var ErrRemoved = errors.New("the colony has no room to record that, so the service is removed")

// findIncomplete returns the incomplete restore that keeps a service stopped, or nil. It also
// returns the paths of all services that it keeps stopped.
func findIncomplete(ctx context.Context, call controller.Call, path string) (*controller.Procedure, []string) {
	open, _ := controller.OpenProcedures(ctx, call) // a client may not ask
	for _, p := range open {
		var order ServiceRestore
		if isIncomplete(&p) && json.Unmarshal(p.Order, &order) == nil && slices.Contains(order.Services, path) {
			return &p, order.Services
		}
	}
	return nil, nil
}

// CheckWhole fails for a service that an incomplete restore keeps stopped. Such a service has no
// definition for now, and would pass for removed.
func CheckWhole(ctx context.Context, call controller.Call, path string) error {
	p, _ := findIncomplete(ctx, call, path)
	if p == nil {
		return nil
	}
	return refusal("%s\n%s\nYou can remove it after that, even if it fails to start", p.Stuck, p.Advice)
}

// StillStopped returns the services in or around a path that an incomplete restore keeps stopped.
func StillStopped(ctx context.Context, call controller.Call, path string) (services []string) {
	open, _ := controller.OpenProcedures(ctx, call) // as in findIncomplete
	for _, p := range open {
		var order ServiceRestore
		if isIncomplete(&p) && json.Unmarshal(p.Order, &order) == nil {
			services = append(services, order.Services...)
		}
	}
	return slices.DeleteFunc(services, func(dir string) bool { return !controller.Within(dir, path) && !controller.Within(path, dir) })
}

// StartIncomplete lets the services start that an incomplete restore has left stopped, if one of
// them has that path. It returns their paths.
func StartIncomplete(ctx context.Context, c *controller.Client, path string) ([]string, error) {
	p, services := findIncomplete(ctx, c.Call, path)
	if p == nil {
		return nil, nil
	}
	if c.Mount == "" {
		return nil, refusal("%s\nTo start the service on the files that it has, run this command on a machine with a mount", p.Stuck)
	}
	_, err := c.Abandon(ctx, p, nil, func(ctx context.Context) error { return c.EndPause(ctx, p.PauseID()) })
	return services, err
}
