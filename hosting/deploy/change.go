// This file stores and tries a new release. Each deploy, rollback and change of variables makes
// one, and no number is used twice, even if its release never went live.

package deploy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/supervisor"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/parse/dotenv"
)

// maxEnv leaves the rest of a release's record to its flags.
const maxEnv = registry.MaxValue - 12<<10

// Outcome is how a release has fared.
type Outcome struct {
	Release  *spec.ReleaseRecord
	Change   spec.Change
	Repeated bool // the release was there before
	// CutOff is an earlier try of a rollback. Only its snapshots may have the data from before.
	CutOff int
	// Migrated is nil for a release that has come without a migration.
	Migrated *spec.Migrated
}

func sameSpec(a, b spec.AppSpec) bool {
	a.KeepChanged, b.KeepChanged = false, false // it changes nothing that runs
	return reflect.DeepEqual(a, b)
}

func checkEnv(r *spec.ReleaseRecord) error {
	text, _ := json.Marshal(r.Env) // strings cannot fail
	switch {
	case len(text) > maxEnv:
		return refusal("the environment may have %d KiB; put large values into files", maxEnv>>10)
	case len(r.Env) > 0 && r.Spec.Kind == spec.StaticApp && !r.Spec.HasBuild():
		return refusal("static files have no environment, unless they have a --build")
	}
	return nil
}

// Try makes a release live, and returns once it works or has been taken back. An Unchanged one
// repeats the current release. how has the flags of the trial.
func (a *Application) Try(ctx context.Context, next *spec.ReleaseRecord, how controller.Request) (Outcome, error) {
	if next.Unchanged {
		named := a.Current.Named()
		named.Restarts = a.Live.Release.Restarts
		out, err := a.run(ctx, a.Current, named, how)
		out.Repeated = true
		return out, err
	}
	if err := stage(ctx, a, next, how); err != nil {
		return Outcome{}, err
	}
	if err := saveAndPrepare(ctx, a, next); err != nil {
		return Outcome{}, err
	}
	return a.run(ctx, next, next.Named(), how)
}

// saveAndPrepare takes the snapshot first, since the prepared files would only swell it. That of
// static files comes last: it serves their visitors, who should miss the fewest writes of jobs.
func saveAndPrepare(ctx context.Context, a *Application, next *spec.ReleaseRecord) error {
	isStatic := next.Spec.Kind == spec.StaticApp
	if !isStatic {
		if err := a.snapshot(ctx, next); err != nil {
			return err
		}
	}
	if err := a.prepareFiles(ctx, next); err != nil {
		return fmt.Errorf("cannot copy the new files, so nothing was changed: %w", err)
	}
	if !isStatic {
		return nil
	}
	if err := a.snapshot(ctx, next); err != nil {
		return errors.Join(err, discardPrepared(a))
	}
	return nil
}

func discardPrepared(a *Application) error {
	tree, err := a.tree()
	if err != nil {
		return err
	}
	defer tree.Close()
	return tree.DiscardPrepared()
}

// stage builds and stores a release, and gets its images.
func stage(ctx context.Context, a *Application, next *spec.ReleaseRecord, how controller.Request) error {
	if err := checkContainers(ctx, a, next); err != nil {
		return err
	}
	if err := buildRelease(ctx, a, next); err != nil {
		return err
	}
	if err := checkStoredProgram(a, next); err != nil {
		return err
	}
	if err := cmp.Or(checkCopiesSpec(ctx, a, next), checkStoredDatabases(a, next), checkVolumes(ctx, a, &next.Spec)); err != nil {
		return err
	}
	if err := expectFronts(ctx, a, next, how); err != nil {
		return err
	}
	if err := Store(ctx, a, next); err != nil {
		return err
	}
	if err := a.prepareImages(ctx, next); err != nil {
		return err
	}
	if err := checkContainersAgain(ctx, a, next); err != nil {
		return err
	}
	return giveDefaultCopy(ctx, a, next)
}

// Store gives a release its number and its record, and starts nothing.
func Store(ctx context.Context, a *Application, next *spec.ReleaseRecord) error {
	keepCommit(a.Current, next)
	if err := (sealer{a}).reviseFiles(ctx, next); err != nil {
		return err
	}
	if err := a.number(ctx, next); err != nil {
		return err
	}
	return a.store(ctx, next)
}

// prepareImages pulls and builds while the live release still serves.
func (a *Application) prepareImages(ctx context.Context, next *spec.ReleaseRecord) error {
	switch {
	case next.Spec.Kind != spec.ComposeApp:
		return nil
	case a.Live.Service == nil:
		return buildFirstImage(ctx, a, next)
	}
	a.Say("Preparing its images...")
	if err := supervisor.PrepareImages(ctx, a.Call, next.Named()); err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	if err := a.Builder.CheckWanted(); err != nil && next.Spec.Dockerfile {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	return nil
}

// prepareFiles copies while the live release still serves. A container's root could alter the copy.
func (a *Application) prepareFiles(ctx context.Context, next *spec.ReleaseRecord) error {
	if !a.IsLive() || next.Spec.Kind == spec.ComposeApp {
		return nil
	}
	tree, err := a.tree()
	if err != nil {
		return err
	}
	defer tree.Close()
	if needed, err := tree.NeedsPreparation(next.Files); !needed {
		return err
	}
	a.Say("Preparing its files...")
	if a.Live.HasOwner() {
		forgetFiles(a)
		return supervisor.PrepareFiles(ctx, a.Call, next.Named())
	}
	return tree.Prepare(ctx, next.Files)
}

func (a *Application) number(ctx context.Context, next *spec.ReleaseRecord) (err error) {
	a.App, err = spec.UpdateApp(ctx, a.registry(), a.App.Name, func(app *spec.App) { app.Last++ })
	next.App, next.Number, next.Time, next.Previous = a.App.Name, a.App.Last, time.Now().UTC(), 0
	if a.Current != nil {
		next.Previous = a.Current.Number
	}
	return err
}

func (a *Application) store(ctx context.Context, r *spec.ReleaseRecord) error {
	r.Cause.Kind = cmp.Or(r.Cause.Kind, spec.DeployRelease)
	stored := *r
	if a.Level < feature.TypedCauses {
		stored.Cause = spec.ReleaseCause{}
	}
	text, err := json.Marshal(stored)
	if err != nil {
		return err
	}
	return a.registry().Put(ctx, spec.ReleaseKey(r.App, r.Number), text)
}

func (a *Application) run(ctx context.Context, r *spec.ReleaseRecord, named spec.Release, how controller.Request) (out Outcome, err error) {
	spec := r.Spec
	if r == a.Current {
		spec = a.present()
	}
	request := a.definitions(named, &spec, a.App.UID)
	request.Trial, request.Keep = how.Trial, how.Keep
	request.Unvisited = r != a.Current
	out.Release = r
	forgetFiles(a)
	out.Change, err = a.Changes.Try(ctx, request)
	if err != nil || !controller.Works(out.Change) {
		return out, err
	}
	a.conclude(ctx, r, dropped(a.Live, &spec))
	return out, nil
}

// conclude follows a release that works. The next deploy catches up on what it has not pruned.
func (a *Application) conclude(ctx context.Context, r *spec.ReleaseRecord, gone []spec.Site) {
	for _, s := range gone {
		a.Say("Removed the site " + s.Name + ".")
	}
	warnOfDatabases(ctx, a, r)
	if err := a.prune(ctx, r); err != nil {
		a.Changes.Warn("Old releases stay until the next deploy: " + err.Error())
	}
}

// Restart starts the live release again.
func (a *Application) Restart(ctx context.Context) (Outcome, error) {
	if err := a.needLive(); err != nil {
		return Outcome{}, err
	}
	hasOutgrown, err := hasOutgrownCopy(ctx, a)
	if err != nil {
		return Outcome{}, err
	}
	if hasOutgrown {
		return LeaveCopies(ctx, a)
	}
	named := a.Live.Release
	named.Restarts++
	return a.run(ctx, a.Current, named, controller.Request{})
}

// WithEnv returns the next release, with variables set and removed.
func (a *Application) WithEnv(set map[string]string, unset []string) (*spec.ReleaseRecord, error) {
	firstHasFailed := a.Current != nil && a.App.Worked == 0 // the next deploy goes on from its last release
	if err := a.needLive(); err != nil && !firstHasFailed {
		return nil, err
	}
	next := &spec.ReleaseRecord{Files: a.Current.Files, Spec: a.present(), Env: map[string]string{}}
	maps.Copy(next.Env, a.Current.Env)
	maps.Copy(next.Env, set)
	for _, name := range unset {
		if _, known := next.Env[name]; !known {
			return nil, refusal("%s has no variable %q of yours; see: honeyant app env %[1]s", a.App.Name, name)
		}
		delete(next.Env, name)
	}
	if err := a.variables(&next.Spec, "").check(next.Env); err != nil {
		return nil, err
	}
	dotenv.Complete(next.Env, a.App.Database.Variables())
	tellOfBuildingMigration(a, &next.Spec)
	next.Unchanged = maps.Equal(next.Env, a.Current.Env)
	if !next.Unchanged {
		next.SetCause(spec.ReleaseCause{Kind: spec.VariablesRelease})
	}
	return next, checkEnv(next)
}

// UseDatabase completes the variables that name the database's. It makes a new release of one that
// would change nothing else, if the database is new.
func (a *Application) UseDatabase(next *spec.ReleaseRecord, db *spec.AppDatabase) {
	if a.App.Database == nil || a.App.Database.Address != db.Address {
		forceRelease(next, "database")
	}
	a.App.Database = db
	dotenv.Complete(next.Env, db.Variables())
}

// AwaitEarlier returns when the definitions that a failed release has given way to work again.
func (a *Application) AwaitEarlier(ctx context.Context) error {
	all, err := spec.ListLiveApps(ctx, a.registry())
	if err != nil {
		return err
	}
	live := all[a.App.Name]
	r := controller.Request{Sites: live.Sites}
	if live.Service != nil {
		r.Await = []string{live.Service.Path}
	}
	ctx, cancel := context.WithTimeout(ctx, controller.ServiceTrial)
	defer cancel()
	colony := controller.Client{Call: a.Call, Mount: a.Mount}
	change, err := colony.Try(ctx, r)
	if err == nil && !controller.Works(change) {
		return errors.New(controller.Explain(change))
	}
	return err
}
