// This file deploys with a migration, as a procedure that the colony finishes if the command dies.
// It stops the application, takes a snapshot, runs the migration, and starts the release. If either
// fails, it restores the data.
//
// The previous release restarts on all of the old data, or on all of the present ones. Data are
// restored only after a snapshot of the present ones, and only if nobody else can have written.

package deploy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/internal/feature"
)

// migrationLimit is how long a migration may run, unless the time of trial is longer.
const migrationLimit = time.Hour

// Migrator is what a migration needs of the machines.
type Migrator interface {
	Databases
	// CheckAlone fails if a database has another user. See database.Client.
	CheckAlone(ctx context.Context, db *spec.AppDatabase, snapshot string) (isWhole bool, _ error)
	// Sessions names the machines with an open `app exec`. See remote.Client.
	Sessions(ctx context.Context, app string) ([]string, error)
}

// migrateOrder is what a migration has in the journal.
type migrateOrder struct {
	restoreOrder
	Service spec.Service `json:"service"` // that runs it
	// Reachable is how something can write through the new release while its gate is closed.
	Reachable string `json:"reachable,omitempty"`
	// Open is the same for the time of the migration itself.
	Open string `json:"open,omitempty"`
	// Reported needs level 9. The outcome is then stored for status.
	Reported bool `json:"reported,omitempty"`
	// Earlier is for that outcome, which replaces the one before. See spec.Migrated.
	Earlier int `json:"earlier,omitempty"`
}

// Deploy is Try with the release's migration, if it has one.
func Deploy(ctx context.Context, a *Application, next *spec.ReleaseRecord, how controller.Request, m Migrator) (Outcome, error) {
	if next.Spec.Migration.Line == "" || next.Unchanged && a.IsLive() {
		return a.Try(ctx, next, how)
	}
	forceRelease(next, "migration") // the last one may have failed
	if err := stage(ctx, a, next, how); err != nil {
		return Outcome{}, err
	}
	if MigratesLive(a, next) {
		return migrateLive(ctx, a, next, how)
	}
	if next.Spec.Migration.Live && a.IsLive() {
		a.Say("It stops for this migration, because a live one needs copies of both releases.")
	}
	if err := a.prepareFiles(ctx, next); err != nil {
		return Outcome{}, fmt.Errorf("cannot copy the new files, so nothing was changed: %w", err)
	}
	var machines []spec.Machine
	if err := spec.HostingMachinesMethod.Query(ctx, a.Call, &machines); err != nil {
		return Outcome{}, err
	}
	order := orderMigration(a, next, how)
	order.Reachable = cmp.Or(order.Reachable, unwalled(machines, &next.Spec))
	earlier, err := spec.UnmendedMigration(ctx, a.registry(), next.App, a.Live)
	if err != nil { // another application's damaged record must not stop this deploy
		a.Changes.Warn("The outcome of an earlier migration cannot be read: " + honeyant.Plain(err))
	}
	order.Earlier = earlier
	p := controller.NewProcedure(spec.MigrationKind, spec.AppDir(next.App), order)
	if !p.CanBeStored() {
		return Outcome{}, refusal("the application has too many host names for a migration; give fewer with --site")
	}
	err = a.Changes.Perform(ctx, p, MigrateScript(m), a.Say)
	out := Outcome{Release: next, Change: p.Change, Migrated: &spec.Migrated{}}
	_ = json.Unmarshal(p.Notes, out.Migrated) // there are none before its first step
	switch {
	case errors.Is(err, controller.ErrStuck):
		return out, fmt.Errorf("%w\n%s", err, spec.StuckAdvice(next.App))
	case err != nil && p.Ended:
		return out, fmt.Errorf("%w\nThe migration has not begun, and nothing was changed", err)
	case err != nil || !controller.Works(out.Change):
		return out, err
	}
	a.conclude(ctx, next, dropped(a.Live, &next.Spec))
	return out, nil
}

func orderMigration(a *Application, next *spec.ReleaseRecord, how controller.Request) (o migrateOrder) {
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
	o.Reported = a.Level >= feature.MigrationReports
	return o
}

// migration takes the steps of one.
type migration struct {
	restoration
	plan     migrateOrder
	machines Migrator
	spec.Migrated
	isWhole bool // this process has just found that the database has all its rows on disk
}

// MigrateScript returns the steps of spec.MigrationKind.
func MigrateScript(machines Migrator) controller.Script {
	return func(c *controller.Client, p *controller.Procedure) ([]controller.Step, error) {
		m := &migration{machines: machines}
		if err := json.Unmarshal(p.Order, &m.plan); err != nil {
			return nil, err
		}
		if !spec.IsAppName(m.plan.App) || m.plan.Service.Path != spec.AppDir(m.plan.App) {
			return nil, fmt.Errorf("%q is no application's name", m.plan.App)
		}
		_ = json.Unmarshal(p.Notes, &m.Migrated) // there are none before its first step
		m.Earlier = m.plan.Earlier
		m.restoration = restoration{order: m.plan.restoreOrder, procedure: p, databases: machines}
		m.Application = &Application{Colony: &Colony{Call: c.Call, Mount: c.Mount, Changes: c, Rows: machines}, App: spec.App{Name: m.plan.App}}
		steps := []controller.Step{
			{Do: m.pause, Undo: m.endPause},
			{Do: m.awaitJobs},
			{Do: m.noteStart},
			{Do: m.forgetRun},
			{Say: "Taking a snapshot of its data...", Do: m.saveOnce},
			{Say: "Running its migration...", Do: m.run, Final: true},
			{Do: m.endService},
			{Do: m.startRelease},
			{Do: m.judge},
			{Do: m.ifUndone(m.prepareReturn)},
			{Do: m.ifUndone(m.returnFiles)},
			{Do: m.ifUndone(m.withDatabase(m.switchDatabase))},
			{Do: m.ifUndone(m.withDatabase(m.discard))},
			{Do: m.end},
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

// saveOnce spares the visitors a second request to the database's server. Only the first try can
// rely on the check before it.
func (m *migration) saveOnce(ctx context.Context) error {
	if m.isWhole && m.Doubt == "" { // else somebody may have made a volatile table since
		m.Rows = nil
	}
	defer func() { m.Rows, m.isWhole = m.machines, false }()
	return m.save(ctx)
}

// endPause does nothing if the release has taken the pause's place.
func (m *migration) endPause(ctx context.Context) error {
	return m.Changes.EndPause(ctx, m.procedure.PauseID())
}

// end stores the outcome, also of a release that works: the leader may yet take that back.
func (m *migration) end(ctx context.Context) error {
	if m.plan.Reported {
		err := spec.NoteMigrationOutcome(ctx, m.registry(), m.plan.Service.Release, m.Migrated)
		if errors.Is(err, honeyant.NoSpace) { // that must not keep the application stopped
			m.procedure.Warn("The colony is too full to record the outcome of the migration for status.")
		} else if err != nil {
			return err
		}
	}
	return m.endPause(ctx)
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
	m.procedure.Change = spec.Change{ID: m.procedure.ID, State: spec.TakenBack, App: m.plan.App, Release: m.plan.Number, Why: []spec.Problem{{Text: why}}}
}

// prepareReturn changes nothing that the application sees. So after a failure, the data can stay.
// The files are saved last, so that few writes can come between that and their restore.
func (m *migration) prepareReturn(ctx context.Context) error {
	failed := spec.FailedSnapshot(m.plan.App, m.plan.Number)
	err := m.withDatabase(func(ctx context.Context, db *spec.AppDatabase) error {
		if err := m.snapshotDatabase(ctx, db, failed+spec.DatabaseSnapshotSuffix); err != nil {
			return err
		}
		return m.prepare(ctx, db)
	})(ctx)
	if err == nil {
		err = m.takeSnapshot(ctx, m.Dir(), failed)
	}
	if err == nil {
		err = m.noteWritten(ctx)
	}
	if ctx.Err() != nil || err == nil && m.Doubt == "" {
		return ctx.Err()
	}
	return m.keepData(ctx, err)
}

// keepData gives the undo up. why is nil if there is a doubt already.
func (m *migration) keepData(ctx context.Context, why error) error {
	m.Undone, m.SetAside = false, ""
	if why != nil {
		m.doubt("the colony cannot restore them exactly: " + honeyant.Plain(why))
	}
	return m.withDatabase(m.discard)(ctx)
}

func (m *migration) returnFiles(ctx context.Context) error {
	restored, _, err := restoreSnapshot(ctx, m.Call, m.earlierFiles())
	isFull := errors.Is(err, honeyant.NoSpace) || errors.Is(err, honeyant.Quota)
	switch {
	case isFull && inodeOf(m.Dir()) == m.plan.Directory: // nothing has changed, and no try would make room
		return m.keepData(ctx, err)
	case errors.Is(err, errIncomplete): // no try would mend that either
		failed := snapshot.Wanted{Path: m.Dir(), Name: spec.FailedSnapshot(m.plan.App, m.plan.Number), Replace: true}
		if err := RestoreSnapshot(ctx, m.Call, failed); err != nil && !errors.Is(err, errIncomplete) {
			return err
		}
		return m.keepData(ctx, err)
	case err != nil:
		return err
	}
	m.checkFiles(ctx, restored.Before)
	if m.wasLive() {
		return nil
	}
	return m.keepFirstCode(ctx)
}

// keepFirstCode leaves a first release its code, so that `app exec` can look for the cause.
func (m *migration) keepFirstCode(ctx context.Context) (err error) {
	m.App, err = spec.LoadApp(ctx, m.registry(), m.plan.App)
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
func stoppedKeys(p *controller.Procedure, order *restoreOrder) []string {
	keys := order.Pause.Keys()
	if p.Kind == spec.MigrationKind {
		keys = slices.Concat(keys, order.Start.Keys(), []string{spec.ServiceKey(p.Dir)})
	}
	return slices.Compact(slices.Sorted(slices.Values(keys)))
}
