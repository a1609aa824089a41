// `app rm --purge` deletes all that an application has, and frees its name.
//
// Invariant: the application's record goes last, so a purge that was cut off can be repeated. Its
// directory leaves in one rename, so no deploy in between finds half of a release.

package rollout

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/release"
	"github.com/honeyant/honeyant/internal/records/registry"
	"github.com/honeyant/honeyant/internal/ui/typed"
)

// Dropper removes an application's database and its user. See database.Client.
type Dropper interface {
	Drop(ctx context.Context, db *hosting.AppDatabase) error
}

// scheduleRequest has the parameters of the daemon's command.
type scheduleRequest struct {
	Path   string `json:"path"`
	Remove bool   `json:"remove"`
}

type purge struct{ *Application }

// Purge follows the removal of the application's sites and service.
func (a *Application) Purge(ctx context.Context, databases Dropper) error {
	b, err := a.Belongings(ctx, a.App.Name)
	if err != nil {
		return err
	}
	if b.Live.Release.Number != 0 {
		return refusal("%s still runs", a.App.Name)
	}
	p := purge{a}
	for _, step := range []func() error{
		func() error { return p.removeJobs(ctx, b.Jobs) },
		func() error { return p.dropDatabase(ctx, databases) },
		func() error { return p.removePast(ctx, b) },
		p.removeFiles,
		func() error { return p.removeRecords(ctx, b) },
	} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// removeJobs waits for their runs, which would write to the directory or the database.
func (a purge) removeJobs(ctx context.Context, jobs []hosting.Job) error {
	for _, j := range jobs {
		if err := hosting.RemoveJob(ctx, a.registry(), j.ID); err != nil && !errors.Is(err, honeyant.NotExist) {
			return err
		}
	}
	var states []registry.Entry
	isRunning := func(e registry.Entry) bool { return hosting.DecodeJobState(e.Value).Running != nil }
	began := time.Now()
	err := await(ctx, func() (done bool, err error) {
		states, err = a.registry().List(ctx, hosting.JobStatePrefix+a.App.Name+"/")
		return !slices.ContainsFunc(states, isRunning) || time.Since(began) > jobsDeadline, err
	})
	for _, e := range states {
		err = errors.Join(err, a.registry().Put(ctx, e.Key, nil))
	}
	return err
}

func (a purge) dropDatabase(ctx context.Context, databases Dropper) (err error) {
	if a.App.Database == nil {
		return nil
	}
	a.Say("Dropping its database...")
	if err := databases.Drop(ctx, a.App.Database); err != nil {
		return err
	}
	a.App, err = hosting.UpdateApp(ctx, a.registry(), a.App.Name, func(app *hosting.App) { app.Database, app.DatabaseMade = nil, false })
	return err
}

func (a purge) removePast(ctx context.Context, b *Belongings) error {
	for _, dir := range b.Schedules {
		err := a.Call(ctx, "snapshot.schedule", scheduleRequest{typed.EscapePath(a.Mount + dir), true}, nil)
		if err != nil {
			return err
		}
	}
	for _, name := range b.Snapshots {
		if err := a.removeSnapshot(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

func (a purge) removeFiles() error {
	a.Say("Deleting its files...")
	name := a.App.Name
	leaving := hosting.AppsDir + "/.removed." + name
	if err := a.removeTree(leaving); err != nil {
		return err
	}
	root, err := os.OpenRoot(a.Mount)
	if err != nil {
		return err
	}
	defer root.Close()
	apps, err := root.OpenRoot(hosting.AppsDir[1:])
	if err != nil {
		return err
	}
	defer apps.Close()
	return release.Durably(apps, func() error { // the record must not go before them
		err := root.Rename(hosting.AppDir(name)[1:], leaving[1:])
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return errors.Join(a.removeTree(leaving), a.removeTree(farDir(name)), a.removeTree(hosting.StoreDir(name)))
	})
}

func (a purge) removeRecords(ctx context.Context, b *Belongings) error {
	for _, r := range b.Releases {
		if err := a.registry().Put(ctx, hosting.ReleaseKey(r.App, r.Number), nil); err != nil {
			return err
		}
	}
	var left []byte
	if d := b.Data; len(d.Local) > 0 { // what is known of data on a machine's disk is always inherited
		left, _ = json.Marshal(hosting.DataRecord{Local: d.Local, Identity: d.Identity, Generation: d.Generation, Removed: true}) // plain values
	}
	if err := a.registry().Put(ctx, hosting.DataKey(hosting.AppDir(a.App.Name)), left); err != nil {
		return err
	}
	if err := a.registry().Put(ctx, hosting.MigrationKey(a.App.Name), nil); err != nil {
		return err
	}
	return a.registry().Put(ctx, hosting.AppKey(a.App.Name), nil)
}
