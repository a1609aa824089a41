// This file implements `app exec --load`. The database changes only after the whole dump has
// loaded, a snapshot was taken, and the person has accepted each warning.

package deploy

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/database"
	"github.com/honeyant/honeyant/internal/loss"
)

// snapshotTime ends the name of a snapshot that belongs to no release.
const snapshotTime = "20060102-150405"

// LoadDatabase returns the snapshot that has the earlier data. It restarts the application.
// accept is called if the dump may lack something, and its error stops the load.
func LoadDatabase(ctx context.Context, a *Application, databases *database.Client, dump io.Reader, accept func(doubts []string) error) (snapshot string, _ error) {
	name, db := a.App.Name, a.App.Database
	if db == nil {
		return "", refusal("%s has no database. Deploy it with --db postgres or --db mariadb", name)
	}
	if err := a.checkNoProcedure(ctx); err != nil {
		return "", err
	}
	if err := checkCopyIsEmpty(ctx, a); err != nil {
		return "", err
	}
	lasting := context.WithoutCancel(ctx)
	defer func() {
		if err := databases.Discard(lasting, db); err != nil {
			a.Changes.Warn(fmt.Sprintf("A copy of the database stays until its next load or restore: %v", err))
		}
	}()
	a.Say("Loading the dump beside the live database...")
	loaded, err := databases.Load(ctx, name, db, dump)
	if err != nil {
		return "", fmt.Errorf("%w\nThe database of %s is unchanged; see: honeyant help app-databases#dumps", err, name)
	}
	for _, change := range loaded.Changes {
		a.Say(change)
	}
	if len(loaded.Doubts) > 0 {
		if err := accept(loaded.Doubts); err != nil {
			return "", err
		}
	}
	if err := endTrial(ctx, a); err != nil {
		return "", fmt.Errorf("%w\nThe database of %s is unchanged", err, name)
	}
	snapshot = "app." + name + ".load-" + time.Now().UTC().Format(snapshotTime)
	a.Say("Taking a snapshot of its present data...")
	if err := a.snapshotDatabase(ctx, db, snapshot+spec.DatabaseSnapshotSuffix); err != nil {
		return "", err
	}
	if err := a.takeSnapshot(ctx, a.Dir(), snapshot); err != nil { // a rollback needs both
		return "", err
	}
	replacing := loss.Loss{What: "Replacing its database...", Back: "The snapshot " + snapshot + " keeps the present data."}
	if err := (loss.Person{Say: a.Say}).Accept(replacing); err != nil {
		return "", err
	}
	if err := loaded.Switch(lasting); err != nil {
		return "", fmt.Errorf("%w\nLoad the dump again. Or get the earlier data back: honeyant app rollback %s --data --at %s", err, name, snapshot)
	}
	if err := reconnect(ctx, a); err != nil {
		return "", fmt.Errorf("%s has the data of the dump, but has not been seen to work with them: %w\n"+
			"See honeyant app logs %[1]s, then run: honeyant app restart %[1]s\n"+
			"Or get the earlier data back: honeyant app rollback %[1]s --data --at %[3]s", name, err, snapshot)
	}
	return snapshot, nil
}
