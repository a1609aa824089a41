// This file implements `app rm --purge`. The record is deleted last, so an abandoned purge can be
// repeated. The directory leaves in one rename, so no deploy finds half of a release.

package deploy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/parse"
)

// makingDeadline is how long a purge waits for a snapshot, before it tells of that as its trouble.
const makingDeadline = time.Minute

// Dropper removes an application's database and its user. See database.Client.
type Dropper interface {
	// Drop waits for the server, and then asks isWanted before it changes the database.
	Drop(ctx context.Context, db *spec.AppDatabase, isWanted func() error) error
}

// purgeOrder is the part of a removeOrder that a person has agreed to.
type purgeOrder struct {
	Database bool `json:"database,omitempty"`
	// Newest is when the last snapshot on the person's list began. Later ones stay.
	Newest time.Time `json:"newest,omitzero"`
	// Making names those on the list that were not ready. They go whatever their time: it changes.
	Making []string `json:"making,omitempty"`
}

func (o *purgeOrder) covers(s snapshot.Snapshot) bool {
	return !s.Began.After(o.Newest) || slices.Contains(o.Making, s.Name)
}

// Purge stops the application, and deletes what a person has heard of.
func (a *Application) Purge(ctx context.Context, heard *Belongings, databases Dropper) error {
	if a.App.Last != heard.App.Last {
		return refusal("%s has got a new release meanwhile, so nothing was removed; run the command again", a.App.Name)
	}
	order := &purgeOrder{Database: a.App.Database != nil}
	for _, s := range heard.Snapshots {
		if s.Began.After(order.Newest) {
			order.Newest = s.Began
		}
		if s.State == snapshot.Making {
			order.Making = append(order.Making, s.Name)
		}
	}
	return remove(ctx, a, order, databases)
}

func isPurge(p *controller.Procedure) bool {
	var order removeOrder
	return p.Kind == spec.RemoveKind && json.Unmarshal(p.Order, &order) == nil && order.Purge != nil
}

// The places of the steps that delete, among those of RemoveScript.
const (
	jobsStep = 4 + iota
	databaseStep
	snapshotsStep
)

// canBeStopped is true for a purge that has not come to the files.
func canBeStopped(p *controller.Procedure) bool { return isPurge(p) && p.Next <= snapshotsStep }

// purgeProgress says what a purge has deleted that has come to a step.
func purgeProgress(step int) string {
	switch {
	case step < jobsStep:
		return "It has deleted nothing."
	case step == jobsStep:
		return "It has deleted nothing but jobs."
	case step == databaseStep:
		return "The application's jobs are deleted. Its files and snapshots stay, and so does its database, unless the server had just begun to drop it."
	case step == snapshotsStep:
		return "The application's jobs and database are deleted, and perhaps its snapshots. Its files stay."
	}
	return "The application's jobs, database and snapshots are deleted, and perhaps its files."
}

func (r *removal) purgeSteps() []controller.Step {
	drop := controller.Step{Do: r.onBelongings(r.dropDatabase)}
	if r.Purge.Database {
		drop.Say = "Dropping its database..."
	}
	return []controller.Step{
		{Do: r.onBelongings(r.removeJobs)},
		drop,
		{Do: r.onBelongings(r.removePast)},
		{Say: "Deleting its files...", Do: r.bin.make},
		{Do: r.onBelongings(r.fillBin)},
		{Do: r.bin.remove},
		{Do: r.onBelongings(r.removeRecords)},
	}
}

// onBelongings looks again for each step, since another site may have come to need the files.
func (r *removal) onBelongings(work func(context.Context, *Belongings) error) func(context.Context) error {
	return func(ctx context.Context) error {
		record, err := r.registry().Get(ctx, spec.AppKey(r.App))
		if err != nil || record.Version == 0 { // the last step is repeated
			return err
		}
		b, err := r.Belongings(ctx, r.App)
		if err != nil {
			return err
		}
		if b.Live.Release.Number != 0 {
			return refusal("%s still runs", r.App)
		}
		return work(ctx, b)
	}
}

// removeJobs waits for their runs, which would write to the directory or the database.
func (r *removal) removeJobs(ctx context.Context, b *Belongings) error {
	for _, j := range b.Jobs {
		if err := spec.RemoveJob(ctx, r.registry(), j.JobID); err != nil && !errors.Is(err, honeyant.NotExist) {
			return err
		}
	}
	var states []registry.Entry
	isRunning := func(e registry.Entry) bool { return spec.DecodeJobState(e.Value).Running != nil }
	began := time.Now()
	err := await(ctx, func() (done bool, err error) {
		states, err = r.registry().List(ctx, spec.JobStatePrefix+r.App+"/")
		return !slices.ContainsFunc(states, isRunning) || time.Since(began) > jobsDeadline, err
	})
	for _, e := range states {
		err = errors.Join(err, r.registry().Put(ctx, e.Key, nil))
	}
	return err
}

func (r *removal) dropDatabase(ctx context.Context, b *Belongings) error {
	if b.App.Database == nil {
		return nil
	}
	// This fails once the purge is given up. After a later end, a deploy may make a new database.
	isWanted := func() error {
		_, err := spec.UpdateApp(ctx, r.registry(), r.App, func(app *spec.App) { app.DatabaseMade = false })
		return err
	}
	if err := r.databases.Drop(ctx, b.App.Database, isWanted); err != nil {
		return err
	}
	_, err := spec.UpdateApp(ctx, r.registry(), r.App, func(app *spec.App) { app.Database, app.DatabaseMade = nil, false })
	return err
}

func (r *removal) removePast(ctx context.Context, b *Belongings) error {
	for _, dir := range b.Schedules {
		err := snapshot.ScheduleMethod.Call(ctx, r.Call, snapshot.ScheduleRequest{Schedule: snapshot.Schedule{Path: parse.EscapePath(r.Mount + dir)}, Remove: true}, nil)
		if err != nil {
			return err
		}
	}
	for _, s := range b.Snapshots {
		if !r.Purge.covers(s) {
			r.Changes.Warn(fmt.Sprintf("The snapshot %s was taken after you had agreed, so it stays.", s.Name))
		} else if err := r.removeWhenMade(ctx, s.Name); err != nil {
			return err
		}
	}
	return nil
}

// removeWhenMade waits, since the leader removes no snapshot that it is making.
func (r *removal) removeWhenMade(ctx context.Context, name string) error {
	began := time.Now()
	err := await(ctx, func() (bool, error) {
		s, err := r.findSnapshot(ctx, name)
		return s == nil || s.State != snapshot.Making || time.Since(began) > makingDeadline, err
	})
	if err != nil {
		return err
	}
	return r.removeSnapshot(ctx, name)
}

// fillBin also takes the application's lock, whose holder may have been killed. That needs a
// record, which keeps other commands away instead.
func (r *removal) fillBin(_ context.Context, b *Belongings) error {
	paths := b.trees()
	if r.hasRecord {
		paths = append(paths, spec.StoreDir(r.App)+fsutil.LockSuffix)
	}
	return r.bin.fill(paths)
}

func (r *removal) removeRecords(ctx context.Context, b *Belongings) error {
	if err := r.removeJobs(ctx, b); err != nil { // a person may have added one meanwhile
		return err
	}
	for _, kept := range b.Releases {
		if err := r.registry().Put(ctx, spec.ReleaseKey(r.App, kept.Number), nil); err != nil {
			return err
		}
	}
	if err := spec.PruneDotEnvs(ctx, r.registry(), r.App, nil); err != nil {
		return err
	}
	var left []byte
	if d := b.Data; len(d.Local) > 0 { // what is known of data on a machine's disk is always inherited
		left, _ = json.Marshal(spec.DataRecord{Local: d.Local, Identity: d.Identity, Generation: d.Generation, Removed: true}) // plain values
	}
	if err := r.registry().Put(ctx, spec.DataKey(spec.AppDir(r.App)), left); err != nil {
		return err
	}
	if err := r.registry().Put(ctx, spec.MigrationKey(r.App), nil); err != nil {
		return err
	}
	return r.registry().Put(ctx, spec.AppKey(r.App), nil)
}
