// This file gives a static application a user for its jobs and `app exec`. The record names the
// user only after it owns the files. A job that runs as root keeps doing so until a person says
// otherwise.

package deploy

import (
	"context"
	"os"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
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

// chooseRootJobs applies --root-jobs, which can only keep root or end it.
func chooseRootJobs(a *Application, s *spec.AppSpec, r *source.Request) error {
	a.dropsRoot = isOff(r.RootJobs)
	switch {
	case r.RootJobs == nil:
		return nil
	case s.Kind != spec.StaticApp:
		return refusal("--root-jobs is for static files")
	case *r.RootJobs && (a.Current == nil || a.App.UID != 0):
		return refusal("the application's jobs have its own user, and cannot get root; leave --root-jobs out")
	case *r.RootJobs || a.App.UID != 0:
		return nil
	case os.Geteuid() != 0:
		return refusal("only root can give an application its own user; deploy as root")
	}
	return a.needLevel(feature.ChosenUsers, "--root-jobs=false")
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
		if err != nil || len(jobs) > 0 && !a.dropsRoot {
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
	if err == nil && a.dropsRoot {
		a.Say("Its jobs run as " + spec.OwnUserName(uid) + " from their next start.")
	}
	return err
}
