// This file decides whether containers run in copies. A lone Dockerfile gets one copy unasked, but
// only while nothing shows that it keeps data, so each release decides anew.

package deploy

import (
	"context"
	"fmt"
	"os"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/hosting/supervisor"
	"github.com/honeyant/honeyant/internal/feature"
)

// chooseContainerCopies follows chooseCopies.
func chooseContainerCopies(s *spec.AppSpec, r *source.Request) error {
	if r.Copies != nil {
		s.CopiesOff = s.Dockerfile && s.Copies == 0
	}
	if s.Kind == spec.ComposeApp && !s.Dockerfile && s.Copies != 0 {
		return refusal("a Compose project cannot run in copies, since each would have its own database, queue and ports. " +
			"Leave --copies out. Or deploy the site's container by its Dockerfile under another --name, with --db for its database")
	}
	return nil
}

// checkVolumes refuses copies that would share a database. Like checkPlannedCopies, it searches
// only when they begin.
func checkVolumes(ctx context.Context, a *Application, s *spec.AppSpec) error {
	if !s.Dockerfile || s.Copies == 0 || a.IsLive() && a.present().Copies != 0 {
		return nil
	}
	dir, err := os.OpenRoot(a.Dir())
	if err != nil {
		return err
	}
	defer dir.Close()
	ctx, cancel := context.WithTimeout(ctx, searchDeadline)
	defer cancel()
	all, err := release.DatabasesIn(ctx, dir, []string{supervisor.VolumesDir})
	if len(all) == 0 {
		return err
	}
	return refuseDatabases(all, "If the program no longer uses such a file, remove it with: honeyant app exec "+a.App.Name)
}

// mayGetCopy leaves one without a site out: no visitor would gain from two of it running at once.
func mayGetCopy(a *Application, s *spec.AppSpec) bool {
	return s.Dockerfile && s.Copies == 0 && !s.CopiesOff && len(s.Sites) > 0 && a.Level >= feature.RunsInCopies
}

func serviceOf(a *Application, named spec.Release) *supervisor.Service {
	return &supervisor.Service{Call: a.Call, Say: func(string) {}, Path: spec.AppDir(a.App.Name), Dir: a.Dir(), NodeDir: a.Builder.NodeDir, Release: named}
}

// buildFirstImage is prepareImages for an application that does not run.
func buildFirstImage(ctx context.Context, a *Application, next *spec.ReleaseRecord) error {
	if a.Builder.NodeDir == "" || next.Spec.Copies == 0 && !mayGetCopy(a, &next.Spec) {
		return nil
	}
	a.Say("Preparing its images...")
	if err := supervisor.BuildHere(ctx, serviceOf(a, next.Named()), func(line string) { a.Say("  " + line) }); err != nil {
		return fmt.Errorf("nothing was started: %w", err)
	}
	return a.Builder.CheckWanted()
}

// giveDefaultCopy completes a stored release whose image has been prepared.
func giveDefaultCopy(ctx context.Context, a *Application, next *spec.ReleaseRecord) (err error) {
	if !mayGetCopy(a, &next.Spec) {
		return nil
	}
	next.DefaultCopy, err = supervisor.IsStateless(ctx, serviceOf(a, next.Named()))
	if !next.DefaultCopy || err != nil {
		return err
	}
	return a.store(ctx, next)
}

// hasOutgrownCopy precedes a restart. That of a copy makes a new container beside the old one, so
// it is refused like a deploy while the old one has data.
func hasOutgrownCopy(ctx context.Context, a *Application) (bool, error) {
	if a.Current.Spec.Kind != spec.ComposeApp || !a.Live.Release.InCopies() {
		return false, nil
	}
	if err := supervisor.PrepareImages(ctx, a.Call, a.Live.Release); err != nil { // it looks into the containers
		return false, err
	}
	if err := checkContainers(ctx, a, a.Current); err != nil || !a.Current.DefaultCopy {
		return false, err
	}
	isStateless, err := supervisor.IsStateless(ctx, serviceOf(a, a.Live.Release))
	return !isStateless && err == nil, err
}

// checkCopyIsEmpty precedes a command that restarts the application on its way.
func checkCopyIsEmpty(ctx context.Context, a *Application) error {
	if a.Current == nil {
		return nil
	}
	hasOutgrown, err := hasOutgrownCopy(ctx, a)
	if hasOutgrown {
		return refusal("%s has begun to keep data in its container, so nothing was changed. First run: honeyant app restart %[1]s", a.App.Name)
	}
	return err
}

// LeaveCopies makes the live release again without copies, for containers that keep data.
func LeaveCopies(ctx context.Context, a *Application) (Outcome, error) {
	if err := a.needLive(); err != nil {
		return Outcome{}, err
	}
	next := &spec.ReleaseRecord{Note: "no copies", Files: a.Current.Files, Spec: a.present(), Env: a.Current.Env}
	next.Spec.Copies = 0
	a.Say("It keeps data, so it will run without copies from now on.")
	return a.Try(ctx, next, controller.Request{})
}
