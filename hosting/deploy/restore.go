// This file restores data for `app rollback --data`, as a procedure that the colony finishes if the
// command dies. That happens only while the application is stopped, and after a snapshot of the
// present data. It restarts on all of the old data, or on all of the present ones.

package deploy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/hosting/controller"
)

const (
	// RestoreKind names the procedure of RestoreScript.
	RestoreKind = "restore"
	// jobsDeadline outlasts the claim of a run whose machine has failed.
	jobsDeadline = 3 * spec.RunLostAfter
)

// Databases returns an application's database to a snapshot. See database.Client.
type Databases interface {
	RowSaver
	// Prepare does the slow part, while the application may run. finish does the rest, and
	// changes nothing after a later Prepare or Discard by any process. mayEmpty accepts a snapshot
	// that lacks the rows of unlogged and MEMORY tables.
	Prepare(ctx context.Context, db *spec.AppDatabase, snapshot string, mayEmpty bool) (finish func(context.Context) error, _ error)
	Discard(ctx context.Context, db *spec.AppDatabase) error
}

// restoreOrder is what a restore has in the journal.
type restoreOrder struct {
	App    string    `json:"app"`
	Number int       `json:"number"` // of the release that comes with the data
	Undone int       `json:"undone"` // the data are from before that one
	From   time.Time `json:"from"`
	// Files and Database are sources, in the place of Undone. See FromSource.
	Files    string `json:"files,omitempty"`
	Database string `json:"database,omitempty"`
	MayEmpty bool   `json:"may_empty,omitempty"` // see Databases
	// Directory is the inode of the present one. A restore exchanges it for another at once.
	Directory uint64             `json:"directory"`
	Pause     controller.Request `json:"pause"`
	Start     controller.Request `json:"start"`
}

// restore takes an order that only says where the data come from.
func (a wayBack) restore(ctx context.Context, next *spec.ReleaseRecord, order restoreOrder, databases Databases) (out Outcome, _ error) {
	earlierFiles := next.Files
	order.App = a.App.Name
	a.settleCopies(ctx, next, order.filesSource())
	if err := a.keepDotEnv(ctx, next); err != nil {
		return out, err
	}
	if err := buildRelease(ctx, a.Application, next); err != nil {
		return out, err
	}
	if err := sealer(a).reviseFiles(ctx, next); err != nil {
		return out, err
	}
	if err := checkContainers(ctx, a.Application, next); err != nil {
		return out, err
	}
	if err := a.number(ctx, next); err != nil {
		return out, err
	}
	order.Number, order.Directory = next.Number, inodeOf(a.Dir())
	order.Start = a.definitions(next.Named(), &next.Spec, a.App.UID)
	order.Pause.Hold = siteNames(a.Live)
	if a.Live.Service != nil {
		order.Pause.Pause = []string{a.Live.Service.Path}
	}
	p := controller.NewProcedure(RestoreKind, spec.AppDir(next.App), order)
	if !p.CanBeStored() {
		return out, refusal("the application has too many host names for a rollback of its data; first remove some with: honeyant site rm")
	}
	if err := a.store(ctx, next); err != nil {
		return out, err
	}
	if next.Files != earlierFiles { // the earlier images may have the earlier .env in them
		if err := a.prepareImages(ctx, next); err != nil {
			return out, err
		}
	}
	err := a.Changes.Perform(ctx, p, RestoreScript(databases), a.Say)
	out = Outcome{Release: next, Change: p.Change}
	switch {
	case errors.Is(err, controller.ErrStuck):
		return out, fmt.Errorf("%w\n%s", err, spec.StuckAdvice(next.App))
	case err != nil && p.Ended:
		return out, fmt.Errorf("%w\nNothing was restored, and release %d stays live", err, next.Previous)
	case err != nil || !controller.Works(out.Change):
		return out, err
	}
	a.conclude(ctx, next, nil)
	return out, nil
}

// inodeOf returns 0 for a directory that is missing.
func inodeOf(dir string) uint64 {
	info, err := os.Lstat(dir)
	if err != nil {
		return 0
	}
	return info.Sys().(*syscall.Stat_t).Ino
}

// restoration takes the steps of one restore.
type restoration struct {
	*Application
	order     restoreOrder
	procedure *controller.Procedure
	databases Databases
	prepared  func(context.Context) error // by this process
}

// RestoreScript has the files before the database, since only files can be put back for certain.
func RestoreScript(databases Databases) controller.Script {
	return func(c *controller.Client, p *controller.Procedure) ([]controller.Step, error) {
		r := &restoration{procedure: p, databases: databases}
		if err := json.Unmarshal(p.Order, &r.order); err != nil {
			return nil, err
		}
		if !spec.IsAppName(r.order.App) {
			return nil, fmt.Errorf("%q is no application's name", r.order.App)
		}
		colony := &Colony{Call: c.Call, Mount: c.Mount, Changes: c, Rows: databases}
		r.Application = &Application{Colony: colony, App: spec.App{Name: r.order.App}}
		pause := r.order.Pause
		pause.ID = p.PauseID()
		return []controller.Step{
			{Say: "Preparing the restore...", Do: r.withDatabase(r.prepare), Undo: r.withDatabase(r.discard)},
			{
				Say:  "Stopping " + r.order.App + "...",
				Do:   func(ctx context.Context) error { return c.Pause(ctx, pause) },
				Undo: func(ctx context.Context) error { return c.EndPause(ctx, pause.ID) },
			},
			{Do: r.awaitJobs},
			{Say: "Taking a snapshot of its data...", Do: r.save},
			{Say: "Restoring its data of " + clock(r.order.From) + "...", Do: r.restoreFiles, Undo: r.putFilesBack},
			{Do: r.withDatabase(r.switchDatabase), Final: true},
			{Say: "Starting it, and watching its answers...", Do: r.start},
			{Do: r.withDatabase(r.discard)},
		}, nil
	}
}

// withDatabase returns a step that does nothing for an application without one.
func (r *restoration) withDatabase(work func(context.Context, *spec.AppDatabase) error) func(context.Context) error {
	return func(ctx context.Context) error {
		app, err := spec.LoadApp(ctx, r.registry(), r.order.App)
		if err != nil || app.Database == nil {
			return err
		}
		return work(ctx, app.Database)
	}
}

func (r *restoration) prepare(ctx context.Context, db *spec.AppDatabase) error {
	return r.prepareAccepting(ctx, db, r.order.MayEmpty)
}

func (r *restoration) prepareAccepting(ctx context.Context, db *spec.AppDatabase, mayEmpty bool) (err error) {
	r.prepared, err = r.databases.Prepare(ctx, db, cmp.Or(r.order.Database, spec.DatabaseSnapshot(r.order.App, r.order.Undone)), mayEmpty)
	return err
}

// switchDatabase prepares again after another process, or after a try whose outcome is unknown.
// The step cannot be taken back, so rows that have come since the first check must not stop it.
// They are in the snapshot of the present data.
func (r *restoration) switchDatabase(ctx context.Context, db *spec.AppDatabase) error {
	if r.prepared == nil {
		if err := r.prepareAccepting(ctx, db, true); err != nil {
			return err
		}
	}
	// This call fails if another process has taken over. One that takes over after the call must
	// prepare or discard before the application can start, and finish then changes nothing.
	if _, err := spec.LoadApp(ctx, r.registry(), r.order.App); err != nil {
		return err
	}
	finish := r.prepared
	r.prepared = nil
	return finish(ctx)
}

func (r *restoration) discard(ctx context.Context, db *spec.AppDatabase) error {
	discardCopies(ctx, r.databases, db, r.procedure.Warn)
	return nil
}

// discardCopies only warns, since the server may be the reason why a restore has failed.
func discardCopies(ctx context.Context, databases Databases, db *spec.AppDatabase, warn func(string)) {
	if db == nil {
		return
	}
	if err := databases.Discard(ctx, db); err != nil {
		warn(fmt.Sprintf("A copy of the database stays until its next restore: %v", err))
	}
}

// awaitJobs follows the pause, which a job notices only at its next renewal. Workers count too.
func (r *restoration) awaitJobs(ctx context.Context) error {
	began := time.Now()
	return await(ctx, func() (bool, error) {
		all, err := spec.ListJobs(ctx, r.registry(), r.order.App)
		i := slices.IndexFunc(all, func(j spec.ListedJob) bool { return j.Running != nil })
		if i >= 0 && time.Since(began) > jobsDeadline {
			return true, fmt.Errorf("the %s does not stop; see: honeyant app job ls %s", all[i].Words(), r.order.App)
		}
		worker, unknown := spec.ClaimedWorker(ctx, r.registry(), r.order.App)
		if worker != "" && time.Since(began) > jobsDeadline {
			return true, fmt.Errorf("the worker %s does not stop; see: honeyant app ls %s", worker, r.order.App)
		}
		return i < 0 && worker == "", errors.Join(err, unknown)
	})
}

func (r *restoration) save(ctx context.Context) (err error) {
	r.App, err = spec.LoadApp(ctx, r.registry(), r.order.App)
	if err != nil {
		return err
	}
	return r.saveData(ctx, r.order.Number)
}

func (r *restoration) restoreFiles(ctx context.Context) error {
	if err := RestoreSnapshot(ctx, r.Call, r.earlierFiles()); err != nil {
		return err
	}
	return r.settleStaticFiles(ctx)
}

func (o restoreOrder) filesSource() string {
	return cmp.Or(o.Files, spec.FilesSnapshot(o.App, o.Undone))
}

func (r *restoration) earlierFiles() snapshot.Wanted {
	w := FromSource(r.Mount, r.order.filesSource(), spec.AppDir(r.order.App))
	w.Replace = true
	if w.Path != r.Dir() {
		w.To = r.Dir()
	}
	return w
}

func (r *restoration) putFilesBack(ctx context.Context) error {
	if inodeOf(r.Dir()) == r.order.Directory {
		return nil
	}
	err := RestoreSnapshot(ctx, r.Call, snapshot.Wanted{Path: r.Dir(), Name: spec.FilesSnapshot(r.order.App, r.order.Number), Replace: true})
	if errors.Is(err, errIncomplete) { // those files were damaged before
		return nil
	}
	return err
}

// start keeps the release even if it fails: the newer code would be wrong for these data.
func (r *restoration) start(ctx context.Context) error {
	request := r.order.Start
	request.ID, request.Ends, request.Keep = r.procedure.ID, r.procedure.PauseID(), true
	change, err := r.Changes.Try(ctx, request)
	r.procedure.Change = change
	if err == nil {
		r.warnOfLeftovers()
	}
	return err
}
