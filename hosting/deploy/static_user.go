// Static files run nothing, but their jobs and `app exec` do.
//
// Invariant: the record names the user only after the files are its own, and a job that runs as
// root keeps that until a person has removed it.

package deploy

import (
	"context"
	"os"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/feature"
)

// GiveStaticUser gives a static application a user of its own, unless it has jobs. It may be
// repeated.
func (a *Application) GiveStaticUser(ctx context.Context) error {
	if a.Current == nil || a.Current.Spec.Kind != spec.StaticApp {
		return nil
	}
	return a.giveStaticUser(ctx)
}

func (a *Application) giveStaticUser(ctx context.Context) error {
	// An older machine would install the files for root, and only root can give them away.
	if a.Level < feature.ChosenUsers || os.Geteuid() != 0 {
		return nil
	}
	uid := a.App.UID
	if top, err := os.Lstat(a.Dir()); err == nil && uid != 0 && spec.OwnerOf(top) == uid { // a restore may bring root back
		return nil
	}
	if uid == 0 {
		jobs, err := spec.ListJobs(ctx, a.registry(), a.App.Name)
		if err != nil || len(jobs) > 0 {
			return err
		}
		uid, err = spec.TakeID(ctx, a.registry(), 0)
		if err != nil {
			return err
		}
	}
	if err := giveFiles(ctx, a.Dir(), uid); err != nil {
		return err
	}
	app, err := spec.UpdateApp(ctx, a.registry(), a.App.Name, func(app *spec.App) { app.UID = uid })
	if err == nil {
		a.App = app
	}
	return err
}
