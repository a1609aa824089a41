// This file drops an application's database and user. The user is locked out first and dropped
// last, so a repetition finds what is left.

package database

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/config"
)

// Drop is the step that removes a database and its user.
const Drop Step = "drop"

// postgresDrop follows postgresDiscard. {name} is the database and its user.
const postgresDrop = `select 'alter role {name} nologin' where to_regrole('{name}') is not null \gexec
select pg_terminate_backend(pid) from pg_stat_activity where datname = '{name}' or usename = '{name}';
drop database if exists {name};
drop role if exists {name};
`

// CheckDrop fails if Drop would find no server.
func (c *Client) CheckDrop(ctx context.Context, db *spec.AppDatabase) error {
	_, _, err := c.serverToDropFrom(ctx, db)
	return err
}

// serverToDropFrom reports whether the server is gone together with its directory.
func (c *Client) serverToDropFrom(ctx context.Context, db *spec.AppDatabase) (_ spec.Service, isGone bool, _ error) {
	server, err := c.server(ctx, db)
	if err == nil {
		return server, false, nil
	}
	_, missing := os.Lstat(c.Mount + db.Server)
	if errors.Is(missing, fs.ErrNotExist) {
		return server, true, nil
	}
	return server, false, err
}

// Drop removes a database, its user, and what its restores have left. The server may take minutes
// to answer, so isWanted is asked after that.
func (c *Client) Drop(ctx context.Context, db *spec.AppDatabase, isWanted func() error) error {
	server, isGone, err := c.serverToDropFrom(ctx, db)
	if isGone || err != nil {
		return err
	}
	r := &Restore{c, server, db, token()}
	if err := errors.Join(r.removeAllCopies(), c.removeSavedRows(db)); err != nil {
		return err
	}
	drop := request(Drop, server, db, r.attempt)
	drop.IsWanted = isWanted
	if err := c.Send(ctx, server, drop); err != nil {
		return fmt.Errorf("cannot drop the database %s: %w", db.Name, err)
	}
	return nil
}

func (m mariaDBApp) drop(ctx context.Context) error {
	s := m.live()
	if _, err := s.lockOut(ctx); err != nil {
		return err
	}
	if err := errors.Join(m.discard(ctx), os.RemoveAll(s.pending), config.SyncDir(m.dir)); err != nil {
		return err
	}
	return s.admin().tell(ctx, fmt.Sprintf("drop database if exists %s; drop user %[1]s@'%%';\n"+
		"flush local tables mysql.global_priv, mysql.db, mysql.proc, mysql.event; flush local engine logs;", m.name))
}

func (p postgresApp) drop(ctx context.Context) error {
	if err := p.live().tell(ctx, p.fill(postgresDiscard+postgresDrop)); err != nil {
		return err
	}
	return p.removeRules(ctx)
}

// removeRules needs no reload: the rules name a user who is gone.
func (p postgresApp) removeRules(ctx context.Context) error {
	release, err := p.lock(ctx, "rules")
	if err != nil {
		return err
	}
	defer release()
	path := filepath.Join(p.data, "pg_hba.conf")
	before, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return config.WriteFile(path, bytes.ReplaceAll(before, []byte(p.fill(postgresRules)), nil), 0o600)
}
