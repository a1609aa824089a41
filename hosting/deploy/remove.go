// This file implements `app rm`, as a procedure that the colony finishes if the command dies;
// purge.go has the further steps of --purge. No deploy can begin meanwhile, so each step can be
// repeated.

package deploy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/supervisor"
)

// removeOrder is what a removal has in the journal.
type removeOrder struct {
	App         string        `json:"app"`
	Sites       []string      `json:"sites,omitempty"` // their keys
	Service     bool          `json:"service,omitempty"`
	StopTimeout time.Duration `json:"stop_timeout_nanoseconds,omitempty"`
	Purge       *purgeOrder   `json:"purge,omitempty"`
}

// Remove stops an application, and keeps its data.
func Remove(ctx context.Context, a *Application) error {
	if err := forgetRemovedNames(ctx, a); err != nil { // the application must stop in any case
		a.Changes.Warn("The next deploy may bring back a removed host name: " + err.Error())
	}
	return remove(ctx, a, nil, nil)
}

// forgetRemovedNames keeps the next deploy from bringing back a name that `site rm` has taken. The
// last name stays, because a Compose project without one publishes its ports.
func forgetRemovedNames(ctx context.Context, a *Application) error {
	names := a.present().Sites
	if len(names) == 0 || len(names) == len(a.Current.Spec.Sites) {
		return nil
	}
	a.Current.Spec.Sites = names
	return a.store(ctx, a.Current)
}

func remove(ctx context.Context, a *Application, purge *purgeOrder, databases Dropper) error {
	order := removeOrder{App: a.App.Name, Purge: purge}
	for _, s := range a.Live.Sites {
		order.Sites = append(order.Sites, s.Key())
	}
	if s := a.Live.Service; s != nil {
		order.Service, order.StopTimeout = true, s.StopTimeout
	}
	p := controller.NewProcedure(spec.RemoveKind, spec.AppDir(order.App), order)
	err := a.Changes.PerformAnyhow(ctx, p, RemoveScript(databases), a.Say)
	switch {
	case err == nil, purge == nil:
		return err
	case errors.Is(err, controller.ErrStuck) && p.IsStored():
		return fmt.Errorf("%w\n%s", err, spec.StuckPurgeAdvice(order.App))
	case errors.Is(err, controller.ErrStuck):
		return fmt.Errorf("%w\nThe removal of %s has not finished. To go on: honeyant app rm %[2]s --purge", err, order.App)
	}
	return err
}

// removal takes the steps of one.
type removal struct {
	*Colony
	removeOrder
	databases Dropper
	bin       purgeBin
	hasRecord bool
}

// RemoveScript undoes nothing: an application that has begun to stop stays stopped.
func RemoveScript(databases Dropper) controller.Script {
	return func(c *controller.Client, p *controller.Procedure) ([]controller.Step, error) {
		r := &removal{Colony: &Colony{Call: c.Call, Mount: c.Mount, Changes: c}, databases: databases, hasRecord: p.IsStored()}
		if err := json.Unmarshal(p.Order, &r.removeOrder); err != nil {
			return nil, err
		}
		if !spec.IsAppName(r.App) || p.Dir != spec.AppDir(r.App) {
			return nil, fmt.Errorf("%q is no application's name", r.App)
		}
		r.bin = purgeBin{c.Mount, r.App, p.ID}
		steps := []controller.Step{
			{Say: "Stopping " + r.App + "...", Do: r.removeSites, Final: r.Purge != nil},
			{Do: r.awaitGateways},
			{Do: r.removeService},
			{Do: r.awaitService},
		}
		if r.Purge != nil {
			steps = append(steps, r.purgeSteps()...)
		}
		return steps, nil
	}
}

func (r *removal) removeSites(ctx context.Context) error {
	all, err := spec.ListLiveApps(ctx, r.registry())
	if err != nil {
		return err
	}
	live := all[r.App]
	if number := live.Release.Number; number != 0 { // the leader may not have seen it work
		_, err := spec.UpdateApp(ctx, r.registry(), r.App, func(app *spec.App) { app.Worked = number })
		if err != nil {
			return err
		}
	}
	for _, s := range live.Sites {
		if err := r.registry().Put(ctx, s.Key(), nil); err != nil {
			return err
		}
	}
	return nil
}

// awaitGateways only warns, since the service must stop in any case.
func (r *removal) awaitGateways(ctx context.Context) error {
	if len(r.Sites) == 0 {
		return nil
	}
	late, err := controller.AwaitDropped(ctx, r.Call, r.Sites)
	if err != nil {
		late = []string{"any gateway"}
	}
	if len(late) > 0 && ctx.Err() == nil {
		r.Changes.Warn("Not confirmed by " + spec.Listed(late) + ": a gateway drops the site when it reaches the colony.")
	}
	return ctx.Err()
}

func (r *removal) removeService(ctx context.Context) error {
	all, err := spec.ListLiveApps(ctx, r.registry())
	if err != nil {
		return err
	}
	if s := all[r.App].Service; s != nil {
		err = r.registry().Put(ctx, spec.ServiceKey(s.Path), nil)
	}
	if err != nil || !r.Service {
		return err
	}
	data := supervisor.Service{Call: r.Call, Path: spec.AppDir(r.App)}
	_, err = data.Retire(ctx)
	return err
}

// awaitService makes a purge also wait for a service that an earlier command has removed.
func (r *removal) awaitService(ctx context.Context) error {
	if !r.Service && r.Purge == nil {
		return nil
	}
	dir := spec.AppDir(r.App)
	s, err := AwaitStop(ctx, r.Call, dir, HandOverDeadline+2*r.StopTimeout)
	if err != nil {
		return err
	}
	if s.Node != "" && r.Purge != nil {
		return fmt.Errorf("%s does not answer, and still owns %s; see: honeyant help owners", s.Name, r.Mount+dir)
	}
	ForgetOwner(ctx, r.Call, dir)
	return nil
}

// AwaitRemoval returns when the colony has got as far as it can with an earlier `app rm`. It does
// not wait for a purge that the person wants to stop, and reports whether the application is gone.
func (c *Colony) AwaitRemoval(ctx context.Context, name string, purge bool, databases Dropper) (purged bool, _ error) {
	p, err := controller.OpenProcedure(ctx, c.Call, spec.AppDir(name))
	if p == nil || p.Kind != spec.RemoveKind || p.Stuck != "" || canBeStopped(p) && !purge {
		return false, err
	}
	c.Say("Waiting for the end of an earlier removal...")
	_ = c.Changes.Resume(ctx, p.Dir, map[string]controller.Script{spec.RemoveKind: RemoveScript(databases)}) // its record tells what follows
	_, err = spec.LoadApp(ctx, c.registry(), name)
	if errors.Is(err, honeyant.NotExist) {
		return true, nil
	}
	return false, err
}
