//go:build linux && !desk

// This file shows a migration's log during a deploy. The migration goes on without the command, and
// nothing here affects its outcome.

package main

import (
	"context"
	"os"
	"sync"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/hosting/remote"
)

// CheckAlone is for deploy.Migrator.
func (l databaseLink) CheckAlone(ctx context.Context, db *spec.AppDatabase, snapshot string) (bool, error) {
	return l.client().CheckAlone(ctx, db, snapshot)
}

// Sessions is for deploy.Migrator.
func (l databaseLink) Sessions(ctx context.Context, app string) ([]string, error) {
	return remote.NewClient(l.o.dir).Sessions(ctx, app)
}

// showMigration prints the output of the next release's migration, until stop.
func showMigration(ctx context.Context, o *options, a *deploy.Application, next *spec.ReleaseRecord) (stop func()) {
	if next.Spec.Migration.Line == "" || deploy.MigratesLive(a, next) {
		return func() {}
	}
	named := spec.Release{App: a.App.Name, Number: a.App.Last + 1, Paused: true}
	ctx, cancel := context.WithCancel(ctx)
	var following sync.WaitGroup
	following.Go(func() {
		remote.NewClient(o.dir).FollowMigration(ctx, named, func(line remote.Line) { command.Printf(os.Stderr, "  %s\n", line.Text) })
	})
	return func() {
		const lastLines = time.Second // it ends by itself with the migration's last line
		defer time.AfterFunc(lastLines, cancel).Stop()
		following.Wait()
	}
}

// showMigratedData says what a failed deploy has done with the data. It reports whether that is all
// there is to say of them.
func showMigratedData(a *deploy.Application, out deploy.Outcome) bool {
	r, m := out.Release, out.Migrated
	if m == nil || !m.Undone && m.Doubt == "" {
		return false
	}
	report := spec.MigrationReport{App: r.App, Release: r.Number, Migrated: *m, Live: a.IsLive(), Database: a.App.Database != nil}
	command.Printf(os.Stderr, "%s\n", report.Data())
	if report.RunsOnMigratedData() {
		command.Printf(os.Stderr, "%s\n", report.Do())
	}
	return true
}
