package deploy

import (
	"context"

	"github.com/honeyant/honeyant/api/spec"
)

// RowSaver gives a snapshot the rows that a server does not keep on disk. See database.Client.
type RowSaver interface {
	WithAllRows(ctx context.Context, db *spec.AppDatabase, snapshot string, take func() error) error
}

// snapshotDatabase takes a snapshot of a database's server.
func (c *Colony) snapshotDatabase(ctx context.Context, db *spec.AppDatabase, name string) error {
	take := func() error { return c.takeSnapshot(ctx, c.Mount+db.Server, name) }
	if c.Rows == nil {
		return take()
	}
	return c.Rows.WithAllRows(ctx, db, name, take)
}
