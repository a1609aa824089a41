//go:build linux && !desk

// An application's SQL prompt runs on its server's machine, which is sure to have the client.
//
// Invariant: it logs in as the application, so what a person makes there is the application's own.

package remote

import (
	"context"
	"maps"
	"strconv"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/records/registry"
)

func databaseOf(ctx context.Context, colony registry.Client, app string) (*hosting.AppDatabase, error) {
	a, err := hosting.LoadApp(ctx, colony, app)
	if err == nil && a.Database == nil {
		err = failure(honeyant.NotExist, "%s has no database; see: honeyant help app-databases", app)
	}
	return a.Database, err
}

// AtDatabase turns a command for an application into the prompt of its database.
func (c *Command) AtDatabase(ctx context.Context, colony registry.Client) error {
	if c.App == "" || len(c.Args) > 0 {
		return failure(honeyant.Invalid, "--db takes an application's name, and no command; give it SQL on standard input")
	}
	db, err := databaseOf(ctx, colony, c.App)
	if err != nil {
		return err
	}
	c.Login = c.App
	c.Target = Target{Path: db.Server}
	return nil
}

func (e *entrance) logInAs(ctx context.Context, colony registry.Client, s *hosting.Service, app string) error {
	db, err := databaseOf(ctx, colony, app)
	if err != nil {
		return err
	}
	if err := checkNoMigration(ctx, colony, app); err != nil {
		return err
	}
	if db.Server != s.Path || db.Recipe != s.Recipe {
		return failure(honeyant.Invalid, "%s is not the server of %s", s.Path, app)
	}
	port := strconv.Itoa(s.Port)
	if db.Recipe == "postgres" {
		maps.Copy(e.env, map[string]string{"PGPASSWORD": db.Password, "PSQL_HISTORY": "/dev/null"})
		e.args = []string{"psql", "-h", "127.0.0.1", "-p", port, "-U", db.Name, db.Name}
		return nil
	}
	maps.Copy(e.env, map[string]string{"MYSQL_PWD": db.Password, "MYSQL_HISTFILE": "/dev/null"})
	e.args = []string{"mariadb", "--no-defaults", "--default-character-set=utf8mb4", "-h", "127.0.0.1", "-P", port, "-u", db.Name, db.Name}
	return nil
}
