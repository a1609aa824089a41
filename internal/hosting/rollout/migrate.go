// A deploy with a migration is a procedure: the colony finishes it if the command dies. It stops
// the application, takes a snapshot, has the migration run, and starts the release. If either
// fails, it goes on with the steps of a restore.
//
// Invariant: the release before starts again on all of the data from before, or on all of the
// present ones. Data go back only after a snapshot of the present ones, and only without a doubt.

package rollout

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/changes"
)

// migrationLimit is how long a migration may run, unless the time of trial is longer.
const migrationLimit = time.Hour

// Migrator is what a migration needs of the machines.
type Migrator interface {
	Databases
	// CheckAlone fails if a database has another user. See database.Client.
	CheckAlone(ctx context.Context, db *hosting.AppDatabase) error
	// Sessions names the machines with an open `app exec`. See remote.Client.
	Sessions(ctx context.Context, app string) ([]string, error)
}

// Migrated is what has become of a deploy's migration, and of its data.
type Migrated struct {
	Failure string `json:"failure,omitempty"` // of the migration itself
	// Doubt is why the data must stay, even if the deploy fails.
	Doubt string `json:"doubt,omitempty"`
	// Undone says that they return to the moment when the application had stopped.
	Undone bool `json:"undone,omitempty"`
}

// migrateOrder is what a migration has in the journal.
type migrateOrder struct {
	restoreOrder
	Service hosting.Service `json:"service"` // that runs it
	// Reachable is how something can write through the new release while its gate is closed.
	Reachable string `json:"reachable,omitempty"`
	// Open is the same for the time of the migration itself.
	Open string `json:"open,omitempty"`
}

// FailedSnapshot names that of the files which a failed deploy has given up. It never expires.
func FailedSnapshot(app string, number int) string { return FilesSnapshot(app, number) + ".failed" }

// Deploy is Try with the release's migration, if it has one.
func Deploy(ctx context.Context, a *Application, next *hosting.ReleaseRecord, how changes.Request, m Migrator) (Outcome, error) {
	if next.Spec.Migration.Line == "" || next.Note == "" && a.IsLive() {
		return a.Try(ctx, next, how)
	}
	if next.Note == "" { // the last migration may have failed
		next.Note = "migration"
	}
	if err := stage(ctx, a, next, how); err != nil {
		return Outcome{}, err
	}
	if err := a.prepareFiles(ctx, next); err != nil {
		return Outcome{}, fmt.Errorf("cannot copy the new files, so nothing was changed: %w", err)
	}
	var machines []hosting.Machine
	if err := a.Call(ctx, "hosting.machines", nil, &machines); err != nil {
		return Outcome{}, err
	}
	order := orderMigration(a, next, how)
	order.Reachable = cmp.Or(order.Reachable, unwalled(machines, &next.Spec))
	p := changes.NewProcedure(hosting.MigrationKind, hosting.AppDir(next.App), order)
	if !p.CanBeStored(a.Level) {
		return Outcome{}, refusal("the application has too many host names for a migration; give fewer with --site")
	}
	err := a.Changes.Perform(ctx, a.Level, p, MigrateScript(m), a.Say)
	out := Outcome{Release: next, Change: p.Change, Migrated: &Migrated{}}
	_ = json.Unmarshal(p.Notes, out.Migrated) // there are none before its first step
	switch {
	case errors.Is(err, changes.ErrStuck):
		return out, fmt.Errorf("%w\n%s", err, stuckAdvice(next.App))
	case err != nil && p.Ended:
		return out, fmt.Errorf("%w\nThe migration has not begun, and nothing was changed", err)
	case err != nil || !changes.Works(out.Change):
		return out, err
	}
	return out, a.conclude(ctx, next, dropped(a.Live, &next.Spec))
}

func orderMigration(a *Application, next *hosting.ReleaseRecord, how changes.Request) (o migrateOrder) {
	o.App, o.Number, o.Undone = next.App, next.Number, next.Number
	o.Directory = inodeOf(a.Dir())
	o.Start = a.definitions(next.Named(), &next.Spec, a.App.UID)
	o.Start.Trial, o.Start.Keep = how.Trial, how.Keep
	o.Start.Unvisited = true
	o.Pause.Hold = siteNames(a.Live)
	if a.Live.Service != nil {
		o.Pause.Pause = []string{a.Live.Service.Path}
	}
	o.Service = migrationService(next, a.App.UID)
	o.Open, o.Reachable = waysIn(a, next)
	return o
}

// migration takes the steps of one.
type migration struct {
	restoration
	plan     migrateOrder
	machines Migrator
	Migrated
}

// MigrateScript returns the steps of hosting.MigrationKind.
func MigrateScript(machines Migrator) changes.Script {
	return func(c *changes.Client, p *changes.Procedure) ([]changes.Step, error) {
		m := &migration{machines: machines}
		if err := json.Unmarshal(p.Order, &m.plan); err != nil {
			return nil, err
		}
		if !hosting.IsAppName(m.plan.App) || m.plan.Service.Path != hosting.AppDir(m.plan.App) {
			return nil, fmt.Errorf("%q is no application's name", m.plan.App)
		}
		_ = json.Unmarshal(p.Notes, &m.Migrated) // there are none before its first step
		m.restoration = restoration{order: m.plan.restoreOrder, procedure: p, databases: machines}
		m.Application = &Application{Colony: &Colony{Call: c.Call, Mount: c.Mount, Changes: c}, App: hosting.App{Name: m.plan.App}}
		steps := []changes.Step{
			{Do: m.pause, Undo: m.endPause},
			{Do: m.awaitJobs},
			{Do: m.noteStart},
			{Do: m.forgetRun},
			{Say: "Taking a snapshot of its data...", Do: m.save},
			{Say: "Running its migration...", Do: m.run, Final: true},
			{Do: m.endService},
			{Do: m.startRelease},
			{Do: m.judge},
			{Do: m.ifUndone(m.prepareReturn)},
			{Do: m.ifUndone(m.returnFiles)},
			{Do: m.ifUndone(m.withDatabase(m.switchDatabase))},
			{Do: m.ifUndone(m.withDatabase(m.discard))},
			{Do: m.endPause},
		}
		for i := range steps {
			steps[i].Do = m.noting(steps[i].Do)
		}
		return steps, nil
	}
}

// noting has what a step has learnt stored with its end.
func (m *migration) noting(work func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		err := work(ctx)
		m.procedure.Notes, _ = json.Marshal(m.Migrated) // strings cannot fail
		return err
	}
}

func (m *migration) ifUndone(work func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if !m.Undone {
			return nil
		}
		return work(ctx)
	}
}

// wasLive is false for a first deploy, which has nothing to pause.
func (m *migration) wasLive() bool { return len(m.plan.Pause.Keys()) > 0 }

func (m *migration) pause(ctx context.Context) error {
	if !m.wasLive() {
		return nil
	}
	pause := m.plan.Pause
	pause.ID, pause.Migration = m.procedure.PauseID(), true
	return m.Changes.Pause(ctx, pause)
}

// endPause does nothing if the release has taken the pause's place.
func (m *migration) endPause(ctx context.Context) error {
	return m.Changes.EndPause(ctx, m.procedure.PauseID())
}

func (m *migration) startRelease(ctx context.Context) error {
	if m.Failure != "" {
		m.fail(m.Failure)
		return nil
	}
	request := m.plan.Start
	request.ID = m.procedure.ID
	if m.wasLive() {
		request.Ends, request.Repause = m.procedure.PauseID(), true
	}
	change, err := m.Changes.Try(ctx, request)
	if change.ID == "" && errors.Is(err, honeyant.Invalid) { // another change has come in between
		m.Failure = fmt.Sprintf("The release cannot start: %.1000s.", honeyant.Plain(err))
		m.fail(m.Failure)
		return nil
	}
	m.procedure.Change = change
	return err
}

// fail gives the command the outcome of a release that has never started.
func (m *migration) fail(why string) {
	m.procedure.Change = hosting.Change{ID: m.procedure.ID, State: hosting.TakenBack, App: m.plan.App, Release: m.plan.Number, Why: []hosting.Problem{{Text: why}}}
}

// prepareReturn changes nothing that the application sees. So after a failure, the data can stay.
func (m *migration) prepareReturn(ctx context.Context) error {
	err := m.saveFailed(ctx)
	if err == nil {
		err = m.withDatabase(m.prepare)(ctx)
	}
	if err != nil && ctx.Err() == nil {
		m.keepData(err)
	}
	return ctx.Err()
}

func (m *migration) keepData(why error) {
	m.Undone = false
	m.doubt("they could not be restored: " + honeyant.Plain(why))
}

func (m *migration) saveFailed(ctx context.Context) error {
	name := FailedSnapshot(m.plan.App, m.plan.Number)
	rows := func(ctx context.Context, db *hosting.AppDatabase) error {
		return m.takeSnapshot(ctx, m.Mount+db.Server, name+".db")
	}
	if err := m.withDatabase(rows)(ctx); err != nil {
		return err
	}
	return m.takeSnapshot(ctx, m.Dir(), name)
}

// returnFiles leaves a first release its code, so that `app exec` can look for the cause.
func (m *migration) returnFiles(ctx context.Context) error {
	err := m.restoreFiles(ctx)
	isFull := errors.Is(err, honeyant.NoSpace) || errors.Is(err, honeyant.Quota)
	if isFull && inodeOf(m.Dir()) == m.plan.Directory { // nothing has changed, and no try would make room
		m.keepData(err)
		return m.withDatabase(m.discard)(ctx)
	}
	if err != nil || m.wasLive() {
		return err
	}
	m.App, err = hosting.LoadApp(ctx, m.registry(), m.plan.App)
	if err != nil || m.App.Worked != 0 {
		return err
	}
	m.roles = m.App.Roles
	tree, err := m.tree()
	if err != nil {
		return err
	}
	defer tree.Close()
	if _, err := tree.Install(ctx, m.plan.Service.Release.Files); err != nil {
		m.procedure.Warn("The application's directory lacks the release's files: " + err.Error())
	}
	return nil
}

// stoppedKeys returns the definitions that go when a procedure is given up.
func stoppedKeys(p *changes.Procedure, order *restoreOrder) []string {
	keys := order.Pause.Keys()
	if p.Kind == hosting.MigrationKind {
		keys = slices.Concat(keys, order.Start.Keys(), []string{hosting.ServiceKey(p.Dir)})
	}
	return slices.Compact(slices.Sorted(slices.Values(keys)))
}
