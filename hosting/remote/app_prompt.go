//go:build linux && !desk

// This file runs an application's SQL prompt, dump and load on its server's machine, which has the
// client. They run as the application, in the database and in Linux, because the server's Linux
// user is its administrator and a dump can start a shell.

package remote

import (
	"context"
	"maps"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/database"
	"github.com/honeyant/honeyant/hosting/isolation"
)

// DatabaseClient is one of an application's database. It follows the name in Command.Login.
type DatabaseClient string

// The clients.
const (
	Prompt DatabaseClient = ""
	Dump   DatabaseClient = " dump"
	Load   DatabaseClient = " load" // into what database.Stage has made
)

// nobody runs the clients of an application that has no user of its own.
const nobody = 65534

func withDatabase(ctx context.Context, colony registry.Client, app string) (spec.App, error) {
	a, err := spec.LoadApp(ctx, colony, app)
	if err == nil && a.Database == nil {
		err = failure(honeyant.NotExist, "%s has no database; see: honeyant help app-databases", app)
	}
	return a, err
}

// AtDatabase turns a command for an application into a client of its database.
func (c *Command) AtDatabase(ctx context.Context, colony registry.Client, client DatabaseClient) error {
	if c.App == "" || len(c.Args) > 0 {
		return failure(honeyant.Invalid, "--db and --dump take an application's name, and no command: honeyant app exec shop --dump > shop.sql")
	}
	a, err := withDatabase(ctx, colony, c.App)
	if err != nil {
		return err
	}
	c.Login = c.App + string(client)
	c.Target = Target{Path: a.Database.Server}
	return nil
}

func (e *entrance) logInAs(ctx context.Context, colony registry.Client, s *spec.Service, login string) error {
	name, _, _ := strings.Cut(login, " ")
	a, err := withDatabase(ctx, colony, name)
	if err != nil {
		return err
	}
	if err := checkNoMigration(ctx, colony, name); err != nil {
		return err
	}
	db := a.Database
	if db.Server != s.Path || db.Recipe != s.Recipe {
		return failure(honeyant.Invalid, "%s is not the server of %s", s.Path, name)
	}
	e.args = clientLine(db, strconv.Itoa(s.Port), DatabaseClient(login[len(name):]))
	if e.args == nil {
		return failure(honeyant.Unsupported, "this machine does not know the client %q; upgrade it", login)
	}
	own := spec.Service{User: "nobody", UID: nobody, GID: nobody}
	if a.UID != 0 {
		own.SetOwnUser(a.UID)
		e.envelope = isolation.Of(&a, e.mount)
	}
	e.path = "" // the server's directory is closed to that user
	if err := e.become(ctx, &own); err != nil {
		return err
	}
	maps.Copy(e.env, map[string]string{"HOME": "/nonexistent", "PSQL_HISTORY": "/dev/null", "MYSQL_HISTFILE": "/dev/null",
		"PGPASSWORD": db.Password, "MYSQL_PWD": db.Password, "PGOPTIONS": database.WritablePostgres})
	return nil
}

// clientLine returns nil for an unknown client. Without --skip-ssl, MariaDB 11.4 and later warn
// that they cannot check the server, which is on this machine.
func clientLine(db *spec.AppDatabase, port string, client DatabaseClient) []string {
	postgres := []string{"-h", "127.0.0.1", "-p", port, "-U", db.Name}
	mariaDB := []string{"--no-defaults", "--skip-ssl", "--default-character-set=utf8mb4", "-h", "127.0.0.1", "-P", port, "-u", db.Name}
	line := func(program string, login []string, more ...string) []string {
		return append(append([]string{program}, login...), more...)
	}
	switch db.Recipe + string(client) {
	case "postgres":
		return line("psql", postgres, db.Name)
	case "postgres dump": // without owners, an application of another name can load it
		return line("pg_dump", postgres, "--no-owner", "--no-privileges", db.Name)
	case "postgres load":
		return line("psql", postgres, "-Xq", "-v", "ON_ERROR_STOP=1", "-f", "-", db.Name+".new")
	case "mariadb":
		return line("mariadb", mariaDB, db.Name)
	case "mariadb dump":
		return []string{"honeyant", database.StepArgument, "--dump", db.Name, "--port", port}
	}
	return nil
}
