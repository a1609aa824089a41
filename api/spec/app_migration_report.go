// This file describes a failed migration, in the same words for deploy, `app ls`, status and the
// alerts. Migrated data under earlier code are reported until new code works, or earlier data are
// restored.

package spec

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
)

// migrationNews is how long a failed migration is reported if it has left nothing to mend.
const migrationNews = 24 * time.Hour

// Migrated is what has become of a deploy's migration, and of its data.
type Migrated struct {
	Failure string `json:"failure,omitempty"` // of the migration itself
	// Doubt is why the data must stay, even if the deploy fails.
	Doubt string `json:"doubt,omitempty"`
	// Undone says that they return to the moment when the application had stopped.
	Undone bool `json:"undone,omitempty"`
	// Earlier is the first failed release whose migrated data were still there at the start.
	Earlier int `json:"earlier,omitempty"`

	// These tell of an undo. Checked means that the data were found to be as before.
	Checked  bool   `json:"checked,omitempty"`
	SetAside string `json:"set_aside,omitempty"` // the files that were written meanwhile
	Flaw     string `json:"flaw,omitempty"`      // sentences on what needs a person
}

// MigrationReport is a migration that is under way, or whose deploy has failed.
type MigrationReport struct {
	App     string `json:"app"`
	Release int    `json:"release"`
	Migrated

	Open     bool   `json:"open,omitempty"`  // the colony is still at work
	Stuck    string `json:"stuck,omitempty"` // why that work gets no further
	Live     bool   `json:"live,omitempty"`  // an earlier release runs
	Database bool   `json:"database,omitempty"`
}

// FailedSnapshot names that of the files which a failed deploy has given up. It never expires.
func FailedSnapshot(app string, number int) string {
	return fmt.Sprintf("app.%s.%d.failed", app, number)
}

// StuckAdvice is for a rollback or a migration that gets neither forward nor back.
func StuckAdvice(app string) string {
	return fmt.Sprintf("%s stays stopped, and the colony keeps trying. To give up: honeyant app rm %[1]s", app)
}

// RunsOnMigratedData reports whether earlier code serves on what a failed deploy has left.
func (r *MigrationReport) RunsOnMigratedData() bool {
	return r.Live && !r.Open && (!r.Undone || r.Earlier != 0)
}

// first is the release before which no failed migration had touched the data.
func (r *MigrationReport) first() int { return cmp.Or(r.Earlier, r.Release) }

// Title says what has happened.
func (r *MigrationReport) Title() string {
	switch {
	case r.Failure != "":
		return fmt.Sprintf("The migration of %s to release %d has failed.", r.App, r.Release)
	case r.Open && !r.Undone:
		return fmt.Sprintf("A deploy is migrating %s to release %d.", r.App, r.Release)
	}
	return fmt.Sprintf("Release %d of %s has failed after its migration.", r.Release, r.App)
}

// Data says what state the data are in.
func (r *MigrationReport) Data() string {
	if r.Earlier == 0 {
		return r.ownData()
	}
	return fmt.Sprintf("%s The data still have the changes of the earlier migration to release %d.", r.ownData(), r.Earlier)
}

func (r *MigrationReport) ownData() string {
	data, kept := "The application's files", "snapshot "+FailedSnapshot(r.App, r.Release)
	if r.Database {
		data, kept = data+" and database", fmt.Sprintf("snapshots %s and %[1]s.db", FailedSnapshot(r.App, r.Release))
	}
	switch {
	case r.Stuck != "":
		return "The deploy is neither finished nor undone: " + strings.TrimSuffix(r.Stuck, ".") + "."
	case r.Open && r.Undone:
		return "The colony is undoing the migration, and the application stays stopped until its data are back."
	case r.Open:
		return "The colony finishes or undoes that by itself."
	case !r.Undone:
		return "The data stay as the migration has left them, because " + cmp.Or(r.Doubt, "the release has run on them") + "."
	case r.Checked:
		data += " are as they were before the migration."
	default:
		data += " were restored from the snapshot before the migration."
	}
	data += " What was written meanwhile is kept in the " + kept + "."
	if r.SetAside != "" {
		data += " The undo has set these files aside: " + r.SetAside + "."
	}
	return strings.TrimSpace(data + " " + r.Flaw)
}

// Do names the next step.
func (r *MigrationReport) Do() string {
	switch {
	case r.Stuck != "":
		return StuckAdvice(r.App)
	case r.Open:
		return "Wait for its end. To read the migration's output: honeyant app logs " + r.App
	case r.RunsOnMigratedData():
		return fmt.Sprintf("Fix the problem and deploy again. Or restore the data from before the migration, and lose what was written since: honeyant app rollback %s --before %d --data", r.App, r.first())
	}
	return "Read its log, fix the problem and deploy again: honeyant app logs " + r.App
}

// ListMigrations returns a report for each application that has one. It only reads the registry.
func ListMigrations(ctx context.Context, colony registry.Client, live map[string]LiveApp, now time.Time) ([]MigrationReport, error) {
	all, err := openMigrations(ctx, colony)
	if err != nil {
		return nil, err
	}
	runs, err := colony.List(ctx, registry.Migrations)
	if err != nil {
		return all, err
	}
	for _, e := range runs {
		var run MigrationRun
		_ = json.Unmarshal(e.Value, &run) // then it has no outcome
		name := strings.TrimPrefix(e.Key, registry.Migrations)
		number := live[name].Release.Number
		isOpen := slices.ContainsFunc(all, func(r MigrationReport) bool { return r.App == name })
		if run.Outcome == nil || isOpen || number == run.Release {
			continue
		}
		r := MigrationReport{App: name, Release: run.Release, Migrated: *run.Outcome, Live: number != 0}
		if !r.RunsOnMigratedData() && now.Sub(e.Modified) > migrationNews {
			continue
		}
		app, err := LoadApp(ctx, colony, name)
		settled := false
		if err == nil {
			settled, err = isSettled(ctx, colony, &r, cmp.Or(number, app.Worked), e.Modified)
		}
		if err != nil && !errors.Is(err, honeyant.NotExist) { // else a purge or later releases have come
			return all, err
		}
		if err == nil && !settled {
			r.Database = app.Database != nil
			all = append(all, r)
		}
	}
	return all, nil
}

func openMigrations(ctx context.Context, colony registry.Client) (all []MigrationReport, _ error) {
	type procedure struct {
		Dir, Kind, Stuck string
		Ended            bool
		Order, Notes     Packed
	}
	procedures, err := registry.ListJSON[procedure](ctx, colony, ProcedurePrefix)
	for _, p := range procedures {
		if p.Kind != MigrationKind || p.Ended {
			continue
		}
		var order struct{ Number int }
		_ = json.Unmarshal(p.Order, &order) // the member that takes its steps tells of damage
		r := MigrationReport{App: path.Base(p.Dir), Release: order.Number, Open: true, Stuck: p.Stuck}
		_ = json.Unmarshal(p.Notes, &r.Migrated) // there are none before its first step
		all = append(all, r)
	}
	return all, err
}

// UnmendedMigration returns the first failed release on whose migrated data an application runs,
// or 0.
func UnmendedMigration(ctx context.Context, colony registry.Client, app string, live LiveApp) (int, error) {
	all, err := ListMigrations(ctx, colony, map[string]LiveApp{app: live}, time.Now())
	for _, r := range all {
		if r.App == app && r.RunsOnMigratedData() {
			return r.first(), nil
		}
	}
	return 0, err
}

// isSettled follows the data of the current release back. It reports whether the migration's code
// or newer code has worked on them, or whether they are from before the migration had ended.
func isSettled(ctx context.Context, colony registry.Client, m *MigrationReport, current int, ended time.Time) (bool, error) {
	if current <= m.first() {
		return current == m.first(), nil
	}
	releases, err := ListReleases(ctx, colony, m.App)
	if err != nil {
		return false, err
	}
	byNumber := map[int]ReleaseRecord{}
	for _, r := range releases {
		byNumber[r.Number] = r
	}
	for current > m.first() {
		r, isKept := byNumber[current]
		to, before, at := r.Cause.BackTo, r.Cause.DataBefore, r.Cause.DataOf
		switch {
		case !isKept, r.Previous >= current, current == m.Release, to == m.Release:
			return true, nil
		case r.IsDeploy() && r.Files != byNumber[r.Previous].Files:
			return true, nil
		case !r.Restored, at.After(ended):
			current = r.Previous
		case before > m.first() && byNumber[before].Previous != 0:
			current = min(byNumber[before].Previous, r.Previous)
		default:
			return true, nil
		}
	}
	return current == m.first(), nil
}
