//go:build linux && !desk

// This file gives an application its database on a shared server, for `deploy --db`. Passwords
// travel on standard input, and are never printed.

package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/database"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/remote"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	databaseCommand = database.StepArgument
	// serverDeadline covers a fail-over, or the first start after a package was installed.
	serverDeadline = 3 * time.Minute
)

// databaseLink is what package database needs of this machine.
type databaseLink struct {
	o     *options
	mount string
}

func (l databaseLink) client() *database.Client {
	return &database.Client{Registry: registry.Client{Call: controller.Patient(l.o.client().Call)}, Mount: l.mount, AddServer: l.addServer, Send: l.send, Feed: l.feed, Copy: l.copy, Say: sayProgress}
}

// Prepare is for deploy.Databases.
func (l databaseLink) Prepare(ctx context.Context, db *spec.AppDatabase, snapshot string, mayEmpty bool) (finish func(context.Context) error, _ error) {
	r, err := l.client().Prepare(ctx, db, snapshot, mayEmpty)
	if err != nil {
		return nil, err
	}
	return r.Switch, nil
}

// Discard is for deploy.Databases.
func (l databaseLink) Discard(ctx context.Context, db *spec.AppDatabase) error {
	return l.client().Discard(ctx, db)
}

// WithAllRows is for deploy.Databases.
func (l databaseLink) WithAllRows(ctx context.Context, db *spec.AppDatabase, snapshot string, take func() error) error {
	return l.client().WithAllRows(ctx, db, snapshot, take)
}

// addServer does what `service add DIR --recipe` does.
func (l databaseLink) addServer(ctx context.Context, r *database.Recipe, path string) error {
	a := serviceAddition{call: l.o.client().Call, recipe: r, trial: controller.ServiceTrial, inPassing: true,
		def: spec.Service{Command: []string{}, Recipe: r.Name, StopSignal: r.StopSignal, StopTimeout: recipeStopTimeout, Timeout: failover.DefaultTimeout}}
	return a.run(ctx, l.o, l.mount+path)
}

// await says at once what the machines lack, so that a person can mend it meanwhile.
func (l databaseLink) await(ctx context.Context, server spec.Service) error {
	r, err := database.RecipeNamed(server.Recipe)
	if err != nil || reachService(server.LocalAddress(), r) {
		return err
	}
	command.PrintText(os.Stderr, "", fmt.Sprintf("Waiting for %s at %s...", r.Title, l.mount+server.Path))
	v, err := deploy.SurveyServices(ctx, l.o.client().Call, l.mount)
	if err == nil {
		showUnable(os.Stderr, r.Title, v.Service(server.Path).Unable)
	}
	for began := time.Now(); !reachService(server.LocalAddress(), r); {
		if time.Since(began) > serverDeadline {
			return fmt.Errorf("%s does not answer at %s; see: honeyant service ls", r.Title, server.LocalAddress())
		}
		if err := wait.For(ctx, startPace); err != nil {
			return err
		}
	}
	return nil
}

// awaitServerOf returns at once if there is no database, or its server is gone.
func (l databaseLink) awaitServerOf(ctx context.Context, db *spec.AppDatabase) error {
	if db == nil {
		return nil
	}
	stored, err := l.client().Registry.Get(ctx, spec.ServiceKey(db.Server))
	var server spec.Service
	if json.Unmarshal(stored.Value, &server) != nil {
		return err
	}
	return l.await(ctx, server)
}

// copy fails if a file is missing.
func (l databaseLink) copy(ctx context.Context, source, from, to string) error {
	w := deploy.FromSource(l.mount, source, from)
	w.To, w.Exact = l.mount+to, true
	return deploy.RestoreSnapshot(ctx, controller.Patient(l.o.client().Call), w)
}

func (l databaseLink) send(ctx context.Context, server spec.Service, r database.Request) error {
	if r.Step != database.Save { // a snapshot does not wait for a server that is down
		if err := l.await(ctx, server); err != nil {
			return err
		}
	}
	if r.IsWanted != nil {
		if err := r.IsWanted(); err != nil {
			return err
		}
	}
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	var in io.Reader = bytes.NewReader(text)
	if r.In != nil {
		in = io.MultiReader(in, r.In)
	}
	return l.run(ctx, remote.Command{Target: remote.Target{Path: server.Path}, Args: []string{"honeyant", databaseCommand}}, in, r.Out)
}

func (l databaseLink) feed(ctx context.Context, app string, sql io.Reader) error {
	psql := remote.Command{Target: remote.Target{App: app}}
	if err := psql.AtDatabase(ctx, l.client().Registry, remote.Load); err != nil {
		return err
	}
	return l.run(ctx, psql, sql, nil)
}

// run turns a command's last words into an error, if it fails.
func (l databaseLink) run(ctx context.Context, c remote.Command, in io.Reader, out io.Writer) error {
	var said bytes.Buffer
	var machine string
	code, err := remote.NewClient(l.o.dir).Run(ctx, c, remote.Streams{In: in, Out: out, Errors: &said, Started: func(name string) { machine = name }})
	if err != nil || code == 0 {
		return err
	}
	why := cmp.Or(strings.TrimSpace(said.String()), fmt.Sprint("exit code ", code))
	return errors.New(command.Clean(machine + ": " + why))
}

// newDatabaseStep returns what runs on the machine of a server, as its user and in its directory.
func newDatabaseStep() *cobra.Command {
	var dump, port string
	c := &cobra.Command{
		Use: databaseCommand, Short: "Work on an application's database; honeyant deploy starts this", Args: cobra.NoArgs, Hidden: true,
		Example: "  honeyant " + databaseCommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if dump != "" {
				return database.DumpMariaDB(cmd.Context(), os.Stdout, dump, os.Getenv("MYSQL_PWD"), port)
			}
			var r database.Request
			in := json.NewDecoder(cmd.InOrStdin())
			if in.Decode(&r) != nil {
				return command.Usagef("only honeyant deploy starts this")
			}
			r.In, r.Out = io.MultiReader(in.Buffered(), cmd.InOrStdin()), os.Stdout
			dir, err := os.Getwd()
			if err == nil {
				err = database.Serve(cmd.Context(), dir, r)
			}
			if err != nil {
				fmt.Fprintln(os.Stderr, err) // the caller cleans it, and says where it is from
				return command.Silent(command.Failed)
			}
			return nil
		},
	}
	c.Flags().StringVar(&dump, "dump", "", "print this `DATABASE` of MariaDB as SQL; honeyant app exec --dump starts this")
	c.Flags().StringVar(&port, "port", "", "the `PORT` of its server")
	return c
}

// countTables follows `quota set`. It only warns, since the quota is set already.
func countTables(ctx context.Context, call daemonCall, typed string) {
	at, err := placeService(ctx, call, typed)
	if err != nil || path.Dir(at.path) != path.Dir(spec.AppDir("any")) {
		return
	}
	err = spec.CountTables(ctx, registry.Client{Call: call}, at.path)
	if err != nil {
		printWarning(fmt.Sprintf("An application's tables may not count towards this quota: %v", err))
	}
}
