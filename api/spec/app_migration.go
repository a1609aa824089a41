// This file defines the records of a migration. A migration runs as a service whose release is
// Paused, so that it runs on one machine and is dead before its data are restored. A machine claims
// the migration before it begins, so none runs twice.

package spec

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"

	"github.com/honeyant/honeyant/api/registry"
)

const (
	// ProcedurePrefix begins the keys of each controller.Procedure.
	ProcedurePrefix = "procedures/"
	// MigrationKind names the procedure of a deploy that has a migration.
	MigrationKind = "migrate"
)

// Migration is the command that a deploy runs before the release starts.
type Migration struct {
	Line      string `json:"line"`                // for a shell
	Container string `json:"container,omitempty"` // its name in a Compose file
	// Live lets it run while the copies of the release before serve. It needs level 9.
	Live bool `json:"live,omitempty"`
}

// MigrationRun is the latest of an application.
type MigrationRun struct {
	Release int    `json:"release"`
	Claim   string `json:"claim,omitempty"` // tells one start from another
	Machine string `json:"machine,omitempty"`
	Ended   bool   `json:"ended,omitempty"`
	Failure string `json:"failure,omitempty"` // a sentence
	// Outcome needs level 9. The last step of the deploy adds it.
	Outcome *Migrated `json:"outcome,omitempty"`
}

// ProcedureKey is where the registry has the procedure of a directory.
func ProcedureKey(dir string) string {
	return fmt.Sprintf("%s%x", ProcedurePrefix, sha256.Sum256([]byte(dir)))
}

// IsMigrating reports whether an application's data may yet return to the start of a deploy.
// Nobody else must write to them meanwhile.
func IsMigrating(ctx context.Context, colony registry.Client, app string) (bool, error) {
	var procedure struct {
		Kind  string `json:"kind"`
		Ended bool   `json:"ended"`
	}
	_, err := get(ctx, colony, ProcedureKey(AppDir(app)), &procedure)
	return procedure.Kind == MigrationKind && !procedure.Ended, err
}

// MigrationKey is where the registry has the MigrationRun of an application.
func MigrationKey(app string) string { return registry.Migrations + app }

// LoadMigrationRun returns that of a release, which may not have begun.
func LoadMigrationRun(ctx context.Context, colony registry.Client, r Release) (MigrationRun, error) {
	var run MigrationRun
	_, err := get(ctx, colony, MigrationKey(r.App), &run)
	if run.Release != r.Number {
		run = MigrationRun{Release: r.Number}
	}
	return run, err
}

// UpdateMigrationRun stores what edit makes of a release's run, unless that has ended.
func UpdateMigrationRun(ctx context.Context, colony registry.Client, r Release, edit func(*MigrationRun)) (run MigrationRun, _ error) {
	err := colony.Update(ctx, MigrationKey(r.App), func(old []byte) ([]byte, error) {
		run = MigrationRun{}
		_ = json.Unmarshal(old, &run) // the first run finds none
		if run.Release < r.Number {
			run = MigrationRun{Release: r.Number}
		}
		run.Ended = run.Ended || run.Release > r.Number
		if run.Ended {
			return old, nil
		}
		edit(&run)
		return json.Marshal(run)
	})
	return run, err
}

// NoteMigrationOutcome completes the run of a release.
func NoteMigrationOutcome(ctx context.Context, colony registry.Client, r Release, outcome Migrated) error {
	run, err := LoadMigrationRun(ctx, colony, r)
	if err != nil {
		return err
	}
	run.Outcome = &outcome
	text, _ := json.Marshal(run) // strings and numbers cannot fail
	return colony.Put(ctx, MigrationKey(r.App), text)
}

// StartLine is what a service's log says before the first line of a release.
func StartLine(r Release) string {
	if r.Paused {
		return fmt.Sprintf("migrating to release %d", r.Number)
	}
	return fmt.Sprintf("starting release %d", r.Number)
}

// MigrationEndLine is what that log says after the last line of a migration.
func MigrationEndLine(r Release) string {
	return fmt.Sprintf("the migration to release %d has ended", r.Number)
}

// PHPMigrationCommand is that of a PHP application's migration, so that a machine without PHP
// stays out.
const PHPMigrationCommand = "php"

// MigratesAnywhere reports whether the service is the migration of an application that runs on many
// machines. Any other application stays on the machine of its migration, so that is worth a choice.
func (s Service) MigratesAnywhere() bool {
	isPHP := len(s.Command) == 1 && s.Command[0] == PHPMigrationCommand
	return s.Release.Paused && (s.Release.Copies != 0 || isPHP)
}
