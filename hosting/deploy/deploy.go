// This file begins a deploy, and checks the request before it creates anything. It never takes over
// a directory that has files and belongs to no application.

package deploy

import (
	"cmp"
	"context"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/database"
	"github.com/honeyant/honeyant/hosting/source"
)

// maxMigration keeps a release's record small.
const maxMigration = 2000

// Begin returns the application that a request means, which may be new, and its next release
// without files. For a dry run, it makes nothing.
func (c *Colony) Begin(ctx context.Context, r *source.Request) (*Application, *spec.ReleaseRecord, error) {
	known, err := registry.ListJSON[spec.App](ctx, c.registry(), registry.Apps)
	if err != nil {
		return nil, nil, err
	}
	live, err := spec.ListLiveApps(ctx, c.registry())
	if err != nil {
		return nil, nil, err
	}
	name, err := chooseName(r, known, live)
	if err != nil {
		return nil, nil, err
	}
	a := &Application{Colony: c, App: spec.App{Name: name}}
	next, err := a.begin(ctx, r)
	if err != nil {
		a.Close()
		return nil, nil, err
	}
	return a, next, nil
}

func (a *Application) begin(ctx context.Context, r *source.Request) (*spec.ReleaseRecord, error) {
	next, err := a.draft(ctx, r) // a refusal leaves no directory behind
	if err != nil || r.DryRun {
		return next, err
	}
	if err := a.lock(ctx); err != nil {
		return nil, err
	}
	next, err = a.draft(ctx, r)
	if err != nil {
		return nil, err
	}
	if err := a.settle(ctx, next.Spec.Kind, r); err != nil || next.Spec.Kind != spec.StaticApp {
		return next, err
	}
	return next, a.giveStaticUser(ctx)
}

func (a *Application) draft(ctx context.Context, r *source.Request) (*spec.ReleaseRecord, error) {
	if err := a.load(ctx); err != nil {
		return nil, err
	}
	if err := database.CheckKind(a.App, r.Database); err != nil {
		return nil, err
	}
	a.Notices, a.dotEnv = nil, nil
	spareCopy(a, r)
	if err := weighSettings(a, r); err != nil {
		return nil, err
	}
	if err := a.choosePaths(r); err != nil {
		return nil, err
	}
	picker{a}.leaveToBuild(r)
	offered := *r
	offered.Manifest = &manifest.Manifest{Entries: a.offered}
	before := a.present()
	offered.Build = new(buildLine(&before, r))
	if err := chooseWay(a, &before, &offered); err != nil {
		return nil, err
	}
	if err := readDockerfile(a, &before, &offered, r); err != nil {
		return nil, err
	}
	if err := readProcfile(a, &before, &offered); err != nil {
		return nil, err
	}
	if err := chooseSites(&before, r, a.Live); err != nil {
		return nil, err
	}
	noticeSites(a, &before, r)
	appSpec, err := completeSpec(before, &offered, a.IsLive())
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(chooseCopies(a, &appSpec, r), chooseContainerCopies(&appSpec, r)); err != nil {
		return nil, err
	}
	if err := chooseWorkers(a, &appSpec, &offered); err != nil {
		return nil, err
	}
	if err := cmp.Or(a.choosePrivate(&appSpec, r), choosePublished(a, &appSpec, r)); err != nil {
		return nil, err
	}
	if err := (ports{a}).choose(ctx, &appSpec, r); err != nil {
		return nil, err
	}
	if err := chooseChecks(a, &appSpec, r); err != nil {
		return nil, err
	}
	if err := a.chooseDotEnv(&appSpec, r); err != nil {
		return nil, err
	}
	if err := (sealer{a}).loadDotEnvs(ctx, r); err != nil {
		return nil, err
	}
	if err := (picker{a}).guardIgnored(&appSpec, r); err != nil {
		return nil, err
	}
	if err := cmp.Or(chooseMigration(a, &appSpec, &offered), chooseLiveMigration(a, &appSpec, r)); err != nil {
		return nil, err
	}
	next := &spec.ReleaseRecord{Spec: appSpec, Commit: r.Commit}
	next.Env, err = a.variables(&appSpec, r.Database).choose(r)
	if err != nil {
		return nil, err
	}
	if err := settleBuild(a, next, r); err != nil {
		return nil, err
	}
	if err := a.findPort(ctx, next, r); err != nil {
		return nil, err
	}
	if err := checkCopiesSpec(ctx, a, next); err != nil {
		return nil, err
	}
	noticeRemembered(a, next, r)
	return next, cmp.Or(a.checkDirectory(), checkEnv(next), a.checkMachines(ctx, &appSpec), a.checkDefinitions(ctx, &next.Spec), picker{a}.checkNamed(&appSpec, r))
}

func chooseMigration(a *Application, s *spec.AppSpec, r *source.Request) error {
	if r.Migrate != nil {
		s.Migration.Line = strings.TrimSpace(*r.Migrate)
	}
	s.Migration.Container = cmp.Or(r.MigrateIn, s.Migration.Container)
	switch {
	case s.Migration.Line == "" && r.MigrateIn != "":
		return refusal("--migrate-in names the container of a migration; add --migrate 'COMMAND'")
	case s.Migration.Line == "":
		s.Migration = spec.Migration{}
		return nil
	case s.Kind == spec.StaticApp:
		return refusal("static files have no data to migrate; leave --migrate out")
	case s.Kind != spec.ComposeApp && r.MigrateIn != "":
		return refusal("the application has no containers; leave --migrate-in out")
	case len(s.Migration.Line) > maxMigration:
		return refusal("--migrate takes %d bytes at most; put the commands into a script", maxMigration)
	}
	return nil
}

func (a *Application) checkDirectory() error {
	d, err := os.Open(a.Dir())
	if err != nil { // it is missing, or its making says why not
		return nil
	}
	defer d.Close()
	if a.App.Source == "" && !isEmpty(d) {
		return refusal("%s has files, and is no application's; move it away, or choose another --name", a.Dir())
	}
	return nil
}

func (a *Application) checkMachines(ctx context.Context, appSpec *spec.AppSpec) error {
	var machines []spec.Machine
	if err := spec.HostingMachinesMethod.Query(ctx, a.Call, &machines); err != nil {
		return err
	}
	noticeFewMachines(a, appSpec.Copies, machines)
	lacking := spec.AllowedRoles{Sites: len(appSpec.Sites) > 0, Services: appSpec.HasBuild() || appSpec.Migration.Line != "" || hasService(appSpec.Kind) || len(appSpec.Workers) > 0}
	for _, m := range machines {
		lacking.Sites = lacking.Sites && !m.Report.Allowed.Sites
		lacking.Services = lacking.Services && !m.Report.Allowed.Services
	}
	if words := lacking.Words(); len(words) > 0 {
		return refusal("no machine allows %s yet. Run `honeyant up` again with --allow %s, or on each machine: honeyant node allow %s",
			spec.Listed(words), strings.Join(words, ","), strings.Join(words, " "))
	}
	return nil
}

func (a *Application) checkDefinitions(ctx context.Context, appSpec *spec.AppSpec) error {
	example := spec.Release{App: a.App.Name, Number: a.App.Last + 1, Files: strings.Repeat("0", 64)}
	return a.Changes.Check(ctx, a.definitions(example, appSpec, cmp.Or(a.App.UID, spec.LastOwnUser)))
}

// settle gives the application its record, its user and its directory.
func (a *Application) settle(ctx context.Context, kind spec.AppKind, r *source.Request) (err error) {
	uid, hadUser := a.App.UID, a.App.UID != 0
	// Containers have their own users. Static files or a failed first build may have left one.
	if kind == spec.ComposeApp && a.Current == nil {
		uid = 0
	}
	if uid == 0 && needsUser(kind) {
		uid, err = spec.TakeID(ctx, a.registry(), 0)
	}
	if err != nil {
		return err
	}
	a.App, err = spec.UpdateApp(ctx, a.registry(), a.App.Name, func(app *spec.App) {
		if app.UID == 0 {
			app.SharedTmp = false
		}
		if r.SharedTmp != nil {
			app.SharedTmp = *r.SharedTmp
		}
		app.UID, app.Source = uid, r.Source
		app.Origin = cmp.Or(r.Checkout.Git.Origin, app.Origin)
	})
	if err != nil {
		return err
	}
	if a.wasStatic && (needsUser(kind) || hadUser) {
		return giveFiles(ctx, a.Dir(), uid)
	}
	switch _, err := os.Lstat(a.Dir()); {
	case err == nil && hadUser && uid == 0:
		return giveFiles(ctx, a.Dir(), uid)
	case err == nil && a.Current != nil:
		return nil
	}
	return makeClosed(a.Dir(), uid)
}

// compareRelease records whether next differs from the release before it, and in what.
func compareRelease(before, next *spec.ReleaseRecord, files string) {
	isSameProgram := before != nil && before.Files == next.Files && sameSpec(before.Spec, next.Spec)
	next.Unchanged = isSameProgram && maps.Equal(before.Env, next.Env)
	next.Note = note(before, next, files)
	if isSameProgram && !next.Unchanged {
		next.SetCause(spec.ReleaseCause{Kind: spec.VariablesRelease})
	}
	if next.Unchanged && next.Commit != "" && next.Commit != before.Commit { // the live release names the last commit
		forceRelease(next, "no file")
	}
}

// forceRelease makes a new release of one that would change nothing, and notes the reason.
func forceRelease(next *spec.ReleaseRecord, reason string) {
	if next.Unchanged {
		next.Unchanged, next.Note = false, reason
	}
}

// note tells people what a release changes.
func note(before, next *spec.ReleaseRecord, files string) string {
	var parts []string
	if before == nil || before.Files != next.Files {
		parts = append(parts, files)
	}
	if before != nil && !sameSpec(before.Spec, next.Spec) {
		parts = append(parts, "flags")
	}
	if before != nil && !maps.Equal(before.Env, next.Env) {
		parts = append(parts, "environment")
	}
	return spec.Listed(slices.DeleteFunc(parts, func(part string) bool { return part == "" }))
}
