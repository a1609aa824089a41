// This file fills an application's database from the snapshot of another's. A scratch server reads
// the snapshot, so the other application's live database gets no query and no lock.

package database

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"

	"github.com/honeyant/honeyant/api/spec"
)

// EnsureBeside is Ensure for a database on the server of another.
func (c *Client) EnsureBeside(ctx context.Context, app string, other *spec.AppDatabase) (*spec.AppDatabase, error) {
	db := *other
	db.Name, db.Password = newName(app), rand.Text()
	_, err := spec.UpdateApp(ctx, c.Registry, app, func(a *spec.App) {
		a.Database = cmp.Or(a.Database, &db)
		a.TablesCount = true
	})
	if err != nil {
		return nil, err
	}
	return c.Ensure(ctx, app, db.Recipe)
}

// Fill replaces a database by what another one on its server had in a snapshot. Nothing may use the
// database meanwhile.
func (c *Client) Fill(ctx context.Context, db, from *spec.AppDatabase, snapshot string) error {
	r, err := c.prepare(ctx, db, from, snapshot, true)
	if err != nil {
		return fmt.Errorf("cannot copy the database: %w", err)
	}
	finish := request(Switch, r.server, db, r.attempt)
	finish.From = from // the dump has its name
	return errors.Join(c.Send(ctx, r.server, finish), c.Discard(ctx, db))
}

// original returns the job for the database that is read from the snapshot.
func (j *job) original() *job {
	if j.From == nil {
		return j
	}
	other := *j
	other.name, other.Database = j.From.Name, *j.From
	return &other
}

// adopting makes a dump of MariaDB fit another user: a definer can only be the one who loads it.
func adopting(ctx context.Context, dump func(io.Writer) error) func(io.Writer) error {
	return func(out io.Writer) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		return translateDump(ctx, out, produce(ctx, dump), &dumpAccount{recipe: "mariadb"}, tableSummary{Version: ucaVersion})
	}
}
