// This file runs a migration while the old copies serve. Visitors write meanwhile, so nothing is
// undone. The colony ends the migration if this command dies, and never starts it a second time.

package deploy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/build"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/remote"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/human"
)

// chooseLiveMigration follows chooseMigration.
func chooseLiveMigration(a *Application, s *spec.AppSpec, r *source.Request) error {
	if r.MigrateLive != nil {
		s.Migration.Live = *r.MigrateLive
	}
	switch {
	case !s.Migration.Live:
	case s.Migration.Line == "":
		return refusal("--migrate-live says how a migration runs; add --migrate 'COMMAND'")
	case s.Kind != spec.CommandApp && !s.Dockerfile:
		return refusal("only a command or a Dockerfile in copies can migrate while it serves; leave --migrate-live out")
	case s.Copies != 0 || s.Dockerfile && !s.CopiesOff: // its image decides on a default copy
	case isOn(r.MigrateLive):
		return refusal("only copies can serve during a migration; add --copies 1, or give --migrate-live=false")
	default:
		s.Migration.Live = false
		a.notice("Without copies, the application stops for each migration again.")
	}
	return nil
}

// MigratesLive is false while no copy serves. The usual migration then runs, which can be undone.
func MigratesLive(a *Application, next *spec.ReleaseRecord) bool {
	return next.Spec.Migration.Live && next.Named().InCopies() && a.Live.Release.InCopies()
}

// migrateLive takes a stored release.
func migrateLive(ctx context.Context, a *Application, next *spec.ReleaseRecord, how controller.Request) (Outcome, error) {
	if err := checkDataInstalled(a, next); err != nil {
		return Outcome{}, err
	}
	if err := saveAndPrepare(ctx, a, next); err != nil {
		return Outcome{}, err
	}
	a.Say(fmt.Sprintf("Running its migration, while release %d serves...", next.Previous))
	switch began, err := runBeside(ctx, a, next, how); {
	case err != nil && !began:
		return Outcome{}, fmt.Errorf("the migration has not begun, and nothing was changed: %w", err)
	case err != nil:
		return Outcome{}, fmt.Errorf("%s\nRelease %d was not started, and release %d serves on. What the migration has written stays. "+
			"If it has spoilt the data: honeyant app rollback %s --before %[2]d --data", honeyant.Plain(err), next.Number, next.Previous, next.App)
	}
	return a.run(ctx, next, next.Named(), how)
}

// checkDataInstalled keeps the migration from making a data directory that the release is to bring.
// An install would leave that as it is.
func checkDataInstalled(a *Application, next *spec.ReleaseRecord) error {
	data := spec.Paths{}
	for name := range a.roles.DataPaths() {
		if _, err := os.Lstat(path.Join(a.Dir(), name)); errors.Is(err, fs.ErrNotExist) {
			data[name] = true
		}
	}
	if len(data) == 0 || next.Spec.Dockerfile {
		return nil
	}
	for _, e := range a.entriesOf(next).Entries {
		if dir := data.Above(e.Path); dir != "" && !e.IsDir() {
			return refusal("a live migration would run before the release has brought its new data directory %s. "+
				"Nothing was changed. For this deploy, add --migrate-live=false", printable([]string{dir})[0])
		}
	}
	return nil
}

func runBeside(ctx context.Context, a *Application, next *spec.ReleaseRecord, how controller.Request) (began bool, _ error) {
	limit := max(migrationLimit, how.Trial)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	from, to := io.Pipe()
	var printing sync.WaitGroup
	defer printing.Wait()
	defer to.Close()
	printing.Go(func() { build.SayLines(from, a.Say) })
	command := remote.Command{Target: remote.Target{App: next.App, Next: next.Number}, Args: spec.LineCommand(next.Spec.Migration.Line)}
	code, err := a.Run(ctx, command, remote.Streams{Out: to, Errors: to, Started: func(string) { began = true }})
	switch {
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return began, fmt.Errorf("the migration has not ended within %s. To give it more time, add a longer --trial", human.Duration(limit))
	case err != nil && began:
		return true, fmt.Errorf("the migration was cut off: %s", honeyant.Plain(err))
	case code != 0:
		return true, fmt.Errorf("the migration has failed with exit code %d", code)
	}
	return began, err
}
