// This file refuses other changes while an application has an open procedure. `app rm` abandons a
// purge, and a rollback or migration that is stuck.

package deploy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
)

// checkNoProcedure refuses other changes during one, also while the application still runs.
func (a *Application) checkNoProcedure(ctx context.Context) error {
	p, err := controller.OpenProcedure(ctx, a.Call, spec.AppDir(a.App.Name))
	switch {
	case p != nil && p.Kind == spec.RemoveKind && p.Stuck != "":
		return refusal("the removal of %s has not finished: %s\n%s", a.App.Name, p.Stuck, spec.StuckPurgeAdvice(a.App.Name))
	case p != nil && canBeStopped(p):
		return refusal("%s is being removed for good; wait for the end of that, and try again. To give that up, and keep what is left: honeyant app rm %[1]s", a.App.Name)
	case p != nil && p.Kind == spec.RemoveKind:
		return refusal("%s is being removed; wait for the end of that, and try again. To watch: honeyant app ls", a.App.Name)
	case isIncomplete(p):
		return refusal("%s\n%s", p.Stuck, p.Advice)
	case p != nil && (p.Kind == ServiceRestoreKind || p.Kind == controller.CloseKind):
		return refusal("%s is stopped for a change of its directory; wait for the end of that, and try again. See: honeyant status", a.App.Name)
	case p != nil && p.Kind == spec.MigrationKind && p.Stuck != "":
		return refusal("a deploy with a migration has not finished: %s\n%s", p.Stuck, spec.StuckAdvice(a.App.Name))
	case isUndoingMigration(p):
		return refusal("a deploy of %s has failed, and the colony is undoing its migration; wait for the end of that, and try again. To watch: honeyant app ls %[1]s", a.App.Name)
	case p != nil && p.Kind == spec.MigrationKind:
		return refusal("a deploy is migrating %s; wait for its end, and try again. To watch: honeyant app logs %[1]s --follow", a.App.Name)
	case p != nil && p.Stuck != "":
		return refusal("a rollback of the data has not finished: %s\n%s", p.Stuck, spec.StuckAdvice(a.App.Name))
	case p != nil || a.Live.Release.Paused:
		return refusal("%s is in a rollback of its data; wait a minute, and try again", a.App.Name)
	}
	return err
}

func isUndoingMigration(p *controller.Procedure) bool {
	var m spec.Migrated
	return p != nil && p.Kind == spec.MigrationKind && json.Unmarshal(p.Notes, &m) == nil && m.Undone
}

// checkNoPurge precedes the lock, which would make a directory again that the purge has deleted.
func checkNoPurge(ctx context.Context, a *Application) error {
	p, err := controller.OpenProcedure(ctx, a.Call, spec.AppDir(a.App.Name))
	if p == nil || !isPurge(p) {
		return err
	}
	return a.checkNoProcedure(ctx)
}

// Abandon gives up an application's purge, or its procedure that is stuck.
func (c *Colony) Abandon(ctx context.Context, name string, databases Databases) error {
	p, err := controller.OpenProcedure(ctx, c.Call, spec.AppDir(name))
	switch {
	case p == nil:
	case canBeStopped(p):
		return c.stopPurge(ctx, p)
	case p.Stuck != "" && isPurge(p):
		return c.abandonPurge(ctx, p, name)
	case p.Stuck != "" && (p.Kind == RestoreKind || p.Kind == spec.MigrationKind):
		return c.abandonRestore(ctx, p, name, databases)
	}
	return err
}

// stopPurge does not wait for the present try, which could delete all that is left.
func (c *Colony) stopPurge(ctx context.Context, p *controller.Procedure) error {
	last, err := c.Changes.Withdraw(ctx, p, snapshotsStep)
	if last == nil || err != nil {
		return err
	}
	_, err = spec.LoadApp(ctx, c.registry(), path.Base(p.Dir))
	if errors.Is(err, honeyant.NotExist) { // the purge was quicker
		return err
	}
	c.Changes.Warn("The earlier purge is given up. " + purgeProgress(last.Next))
	return nil
}

// abandonPurge waits for the present try, since nothing stops one that deletes files.
func (c *Colony) abandonPurge(ctx context.Context, p *controller.Procedure, name string) error {
	c.Say("Giving up the earlier purge, once the colony's current attempt has ended...")
	var left []string
	abandoned, err := c.Changes.Abandon(ctx, p, nil, func(context.Context) (err error) {
		left, err = purgeBin{c.Mount, name, p.ID}.close()
		return err
	})
	if abandoned {
		c.Changes.Warn("The earlier purge is given up. " + purgeProgress(p.Next))
	}
	if len(left) > 0 {
		c.Changes.Warn("The files that it has not deleted are in " + spec.Listed(left) + ", until you delete them.")
	}
	return err
}

// CheckAtRest refuses to replace a path while a procedure works in or around it. The services there
// are stopped then, so no owner refuses that, and the procedure would replace the result.
func CheckAtRest(ctx context.Context, call controller.Call, mount, path string) error {
	open, _ := controller.OpenProcedures(ctx, call) // a client may not ask
	for _, p := range open {
		var order ServiceRestore
		if p.Kind == ServiceRestoreKind {
			_ = json.Unmarshal(p.Order, &order) // then only its directory counts
		}
		for _, dir := range append(order.Services, p.Dir) {
			switch {
			case !controller.Within(dir, path) && !controller.Within(path, dir):
			case isIncomplete(&p): // it only waits for a person
			case p.Stuck != "":
				return refusal("a change of %s has not finished, and would replace the result: %s\nRestore to another place with --to. For an application, `honeyant app rm` gives that change up", mount+dir, p.Stuck)
			default:
				return refusal("another change of %s is under way; wait for its end, and try again. See: honeyant status", mount+dir)
			}
		}
	}
	return nil
}

func (c *Colony) abandonRestore(ctx context.Context, p *controller.Procedure, name string, databases Databases) error {
	var order restoreOrder
	if err := json.Unmarshal(p.Order, &order); err != nil {
		return err
	}
	c.Say("Giving up the rollback, once the colony's current attempt has ended. The wait can take some minutes...")
	abandoned, err := c.Changes.Abandon(ctx, p, stoppedKeys(p, &order), func(ctx context.Context) error {
		app, err := spec.LoadApp(ctx, c.registry(), name)
		if err != nil {
			return err
		}
		discardCopies(ctx, databases, app.Database, c.Changes.Warn)
		return nil
	})
	if !abandoned {
		return err
	}
	c.Changes.Warn(fmt.Sprintf("Its rollback is given up, so its files and its database may not match. The data from before it are in the snapshots %s and %s.",
		spec.FilesSnapshot(name, order.Number), spec.DatabaseSnapshot(name, order.Number)))
	return nil
}
