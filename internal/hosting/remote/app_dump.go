//go:build linux && !desk

// An application's database has a random name, so a tool for dumps finds another one by itself.
//
// Invariant: a dump is an ordinary command of the server's service, which a machine with 0.7.0 runs
// too. With Login, that machine would ignore the command and print nothing.

package remote

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/records/registry"
)

// AtDump turns a command for an application into one that prints its database as SQL.
func (c *Command) AtDump(ctx context.Context, colony registry.Client) error {
	if c.App == "" || len(c.Args) > 0 {
		return failure(honeyant.Invalid, "--dump takes an application's name, and no command: honeyant app exec shop --dump > shop.sql")
	}
	db, err := databaseOf(ctx, colony, c.App)
	if err != nil {
		return err
	}
	c.Target = Target{Path: db.Server}
	c.Args = []string{"mariadb-dump", "--single-transaction", "--routines", "--events", "--hex-blob", db.Name}
	if db.Recipe == "postgres" { // without owners, an application of another name can load it
		c.Args = []string{"pg_dump", "--no-owner", "--no-privileges", db.Name}
	}
	return nil
}

// MissedByDump returns the applications that have a database on a server, if the command dumps
// that server and names none of their databases.
func (c *Command) MissedByDump(ctx context.Context, colony registry.Client) (missed []string) {
	if len(c.Args) == 0 || !slices.Contains([]string{"pg_dump", "mariadb-dump", "mysqldump"}, path.Base(c.Args[0])) {
		return nil
	}
	if slices.Contains(c.Args, "--all-databases") || slices.Contains(c.Args, "-A") {
		return nil
	}
	all, _ := registry.ListJSON[hosting.App](ctx, colony, registry.Apps) // it is only for a warning
	for _, a := range all {
		if a.Database == nil || a.Database.Server != c.Path {
			continue
		}
		if strings.Contains(strings.Join(c.Args, " "), a.Database.Name) {
			return nil
		}
		missed = append(missed, a.Name)
	}
	return missed
}
