// This file is the commands' side of an application's database: it chooses the server and keeps the
// record. The record is stored before the server learns the password.

package database

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/shell"
)

// discardDeadline bounds the clearing up in the server. The next restore does it too.
const discardDeadline = 2 * time.Minute

// Client is a member of the colony. Its paths start at the volume's root.
type Client struct {
	Registry registry.Client
	Mount    string
	Say      func(text string)

	// AddServer adds a recipe's service, and waits until it answers.
	AddServer func(ctx context.Context, r *Recipe, path string) error
	// Send has Serve called where the server runs.
	Send func(ctx context.Context, server spec.Service, r Request) error
	// Feed has psql read SQL into what Stage has made, as an application's Linux user.
	Feed func(ctx context.Context, app string, sql io.Reader) error
	// Copy restores a directory from a snapshot under a new name, and fails if a file is missing.
	Copy func(ctx context.Context, snapshot, from, to string) error
}

// CheckKind refuses a --db that names another server than the one with an application's data.
func CheckKind(a spec.App, kind string) error {
	if kind == "" || a.Database == nil {
		return nil
	}
	r, err := RecipeForApps(kind)
	if err != nil || r.Name == a.Database.Recipe {
		return err
	}
	return fmt.Errorf("%s has its data in %s, and would not find them in %s. Say --db %[2]s, or deploy under another --name", a.Name, a.Database.Recipe, r.Name)
}

// Ensure returns an application's database, and makes what is missing of it. It refuses one that
// was made and has gone: an empty WordPress would show its installer to everybody.
func (c *Client) Ensure(ctx context.Context, app, kind string) (*spec.AppDatabase, error) {
	r, err := RecipeForApps(kind)
	if err != nil {
		return nil, err
	}
	a, err := spec.LoadApp(ctx, c.Registry, app)
	if err != nil && !errors.Is(err, honeyant.NotExist) {
		return nil, err
	}
	if a.Database == nil {
		a, err = c.record(ctx, app, r)
		if err != nil {
			return nil, err
		}
	}
	if err := CheckKind(a, kind); err != nil {
		return nil, err
	}
	db := a.Database
	server, err := c.server(ctx, db)
	if err != nil {
		return nil, err
	}
	if db.Address != server.LocalAddress() {
		db.Address = server.LocalAddress()
		_, err := spec.UpdateApp(ctx, c.Registry, app, func(a *spec.App) { a.Database = db })
		if err != nil {
			return nil, err
		}
	}
	ensure := request(Ensure, server, db, "")
	ensure.Made = a.DatabaseMade
	if err := c.Send(ctx, server, ensure); err != nil {
		return nil, fmt.Errorf("the database of %s is not ready: %w", app, err)
	}
	if !a.DatabaseMade {
		_, err = spec.UpdateApp(ctx, c.Registry, app, func(a *spec.App) { a.DatabaseMade = true })
	}
	return db, err
}

// record gives an application a database, unless another command has just done so.
func (c *Client) record(ctx context.Context, app string, r *Recipe) (spec.App, error) {
	server, err := c.choose(ctx, r)
	if err != nil {
		return spec.App{}, err
	}
	db := &spec.AppDatabase{Recipe: r.Name, Server: server.Path, Address: server.LocalAddress(), Name: newName(app), Password: rand.Text()}
	c.Say(fmt.Sprintf("Creating its database in %s, at %s...", r.Title, c.Mount+server.Path))
	return spec.UpdateApp(ctx, c.Registry, app, func(a *spec.App) {
		a.Database = cmp.Or(a.Database, db)
		a.TablesCount = true
	})
}

// choose returns the server at /RECIPE, or else the first by its path, or else a new one.
func (c *Client) choose(ctx context.Context, r *Recipe) (spec.Service, error) {
	all, err := registry.ListJSON[spec.Service](ctx, c.Registry, registry.Services)
	if err != nil {
		return spec.Service{}, err
	}
	usual := "/" + r.Name
	atUsual := slices.IndexFunc(all, func(s spec.Service) bool { return s.Path == usual })
	first := slices.IndexFunc(all, func(s spec.Service) bool { return s.Recipe == r.Name })
	switch {
	case atUsual >= 0 && all[atUsual].Recipe == r.Name:
		return all[atUsual], nil
	case first >= 0:
		return all[first], nil
	case atUsual >= 0:
		return spec.Service{}, fmt.Errorf("%s is another service. Add the server elsewhere: honeyant service add %s/db --recipe %s", c.Mount+usual, c.Mount, r.Name)
	}
	c.Say(fmt.Sprintf("The colony has no %s yet. Adding it at %s...", r.Title, c.Mount+usual))
	if err := c.AddServer(ctx, r, usual); err != nil {
		return spec.Service{}, err
	}
	return c.server(ctx, &spec.AppDatabase{Recipe: r.Name, Server: usual})
}

var errServerRemoved = errors.New("whose server was removed")

// server never falls back on another one, where the application would start without its data.
func (c *Client) server(ctx context.Context, db *spec.AppDatabase) (spec.Service, error) {
	all, err := registry.ListJSON[spec.Service](ctx, c.Registry, registry.Services)
	i := slices.IndexFunc(all, func(s spec.Service) bool { return s.Path == db.Server && s.Recipe == db.Recipe })
	if i >= 0 {
		return all[i], nil
	}
	return spec.Service{}, cmp.Or(err, fmt.Errorf("the database lies in %s, %w. Add it again: honeyant service add %s --recipe %s",
		c.Mount+db.Server, errServerRemoved, shell.Word(c.Mount+db.Server), db.Recipe))
}

func request(step Step, server spec.Service, db *spec.AppDatabase, attempt string) Request {
	return Request{Step: step, Database: *db, Port: server.Port, RunDir: "/run/" + server.Unit(), Attempt: attempt}
}

// Restore is the way of one database back to a snapshot.
type Restore struct {
	client  *Client
	server  spec.Service
	db      *spec.AppDatabase
	attempt string
}

// Prepare does the slow part of a restore, while the application may run. It makes an earlier
// restore of the same database fail. After a success, the caller must call Discard. mayEmpty
// accepts a snapshot that lacks the rows of volatile tables.
func (c *Client) Prepare(ctx context.Context, db *spec.AppDatabase, snapshot string, mayEmpty bool) (*Restore, error) {
	r, err := c.prepare(ctx, db, nil, snapshot, mayEmpty)
	if err != nil && !errors.Is(err, errServerRemoved) {
		return nil, fmt.Errorf("the database cannot go back to the snapshot %s, and is unchanged by this try: %w", snapshot, err)
	}
	return r, err
}

// prepare reads another database from the snapshot, unless from is nil.
func (c *Client) prepare(ctx context.Context, db, from *spec.AppDatabase, snapshot string, mayEmpty bool) (*Restore, error) {
	server, err := c.server(ctx, db)
	if err != nil {
		return nil, err
	}
	r := &Restore{c, server, db, token()}
	err = r.removeCopies("")
	if err == nil {
		err = c.Copy(ctx, snapshot, server.Path, scratchPrefix(server.Path, db.Name)+r.attempt)
	}
	var remark strings.Builder
	if err == nil {
		prepare := request(Prepare, server, db, r.attempt)
		prepare.From, prepare.Snapshot, prepare.MayEmpty, prepare.Out = from, snapshot, mayEmpty, &remark
		err = c.Send(ctx, server, prepare)
	}
	if err != nil {
		_ = c.Discard(ctx, db) // the next restore clears up too
		return nil, err
	}
	if remark.Len() > 0 {
		c.Say(remark.String())
	}
	return r, nil
}

// Switch replaces the database. The application must have stopped.
func (r *Restore) Switch(ctx context.Context) error {
	if err := r.send(ctx, Switch); err != nil {
		return fmt.Errorf("the restore of the database has not finished: %w", err)
	}
	return nil
}

// Discard removes the copies that any restore of a database has left.
func (c *Client) Discard(ctx context.Context, db *spec.AppDatabase) error {
	ctx, cancel := context.WithTimeout(ctx, discardDeadline)
	defer cancel()
	server, err := c.server(ctx, db)
	if errors.Is(err, errServerRemoved) { // the next restore clears up what is inside it
		return (&Restore{client: c, server: spec.Service{Path: db.Server}, db: db}).removeAllCopies()
	}
	if err != nil {
		return err
	}
	r := &Restore{c, server, db, token()}
	return errors.Join(r.removeAllCopies(), r.send(ctx, Discard))
}

func (r *Restore) send(ctx context.Context, step Step) error {
	return r.client.Send(ctx, r.server, request(step, r.server, r.db, r.attempt))
}

// removeAllCopies also removes the incomplete ones of a leader that has died. Prepare leaves those,
// since the present leader may still be filling one for an earlier try.
func (r *Restore) removeAllCopies() error {
	return errors.Join(r.removeCopies(fsutil.Restoring), r.removeCopies(""))
}

// removeCopies removes those whose names begin with a mark. It renames each first: a scratch server
// may still read it, and miss tables unawares.
func (r *Restore) removeCopies(mark string) error {
	parent, prefix := filepath.Split(scratchPrefix(strings.TrimPrefix(r.server.Path, "/"), r.db.Name))
	root, err := os.OpenRoot(r.client.Mount)
	if err != nil {
		return err
	}
	defer root.Close()
	entries, err := fs.ReadDir(root.FS(), filepath.Clean(parent))
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), mark+prefix) {
			gone := parent + prefix + token() + ".old"
			err = errors.Join(err, root.Rename(parent+e.Name(), gone), root.RemoveAll(gone))
		}
	}
	return err
}
