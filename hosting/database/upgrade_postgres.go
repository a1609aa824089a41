// This file upgrades PostgreSQL by a dump and a load, since pg_upgrade needs both versions on one
// machine. The new data get their name only if each table has as many rows as before.

package database

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
)

const (
	// These lie in the server's directory between Export and Convert.
	oldData    = dataDir + ".old"
	exportFile = "upgrade.sql"
	rowsFile   = "upgrade.rows"

	postgresDatabases = `select datname from pg_database where datallowconn order by datname collate "C";`
	// pg_dumpall leaves these out without a word.
	postgresClosed = `select string_agg(quote_ident(datname), ', ') from pg_database where not datallowconn and datname <> 'template0';`
	// An extension fills its own tables, and its next version may do that differently.
	postgresRows = `select format('select %L, count(*) from only %s', current_database() || '.' || oid::regclass, oid::regclass) from pg_class c
  where relkind = 'r' and relpersistence <> 't' and relnamespace::regnamespace::text not in ('pg_catalog', 'information_schema')
  and not exists (select from pg_depend where classid = 'pg_class'::regclass and objid = c.oid and deptype = 'e') \gexec
`
)

func (u *upgrade) exportPostgres(ctx context.Context) (err error) {
	u.program, _, err = u.recipe.Installed(ctx, u.dir)
	if err != nil {
		return err
	}
	if err := u.setAside(oldData); err != nil {
		return err
	}
	if err := u.root.RemoveAll(oldData + "/postmaster.pid"); err != nil {
		return err
	}
	dump, err := u.root.OpenFile(exportFile, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	defer dump.Close()
	return u.withPostgres(ctx, oldData, func(p postgresApp) error {
		if err := p.checkNoneClosed(ctx); err != nil {
			return err
		}
		if err := p.asAdmin("pg_dumpall", scratchPort, "dbname=postgres").run(ctx, nil, dump); err != nil {
			return err
		}
		rows, err := p.countRows(ctx)
		if err != nil {
			return err
		}
		return errors.Join(dump.Sync(), u.write(rowsFile, strings.Join(rows, "\n")))
	})
}

func (u *upgrade) withPostgres(ctx context.Context, data string, use func(postgresApp) error) error {
	p := postgresApp{u.job}
	server := p.scratchServer(u.program, filepath.Join(u.dir, data))
	return u.withScratch(ctx, server, syscall.SIGINT, p.psql(scratchPort, "postgres"), func() error { return use(p) })
}

func (p postgresApp) checkNoneClosed(ctx context.Context) error {
	closed, err := p.psql(scratchPort, "postgres").ask(ctx, postgresClosed)
	if err != nil || closed == "" {
		return err
	}
	return fmt.Errorf("a database that allows no connections cannot be dumped: %s. First run for each: alter database NAME allow_connections true", closed)
}

// countRows returns a sorted line for each table of the scratch server.
func (p postgresApp) countRows(ctx context.Context) (rows []string, _ error) {
	databases, err := p.psql(scratchPort, "postgres").ask(ctx, postgresDatabases)
	if err != nil {
		return nil, err
	}
	for name := range strings.SplitSeq(databases, "\n") {
		quoted := "dbname='" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(name) + "'"
		counts, err := p.psql(scratchPort, quoted).ask(ctx, postgresRows)
		if err != nil {
			return nil, err
		}
		rows = append(rows, strings.Split(counts, "\n")...)
	}
	slices.Sort(rows)
	return rows, nil
}

func (u *upgrade) convertPostgres(ctx context.Context) error {
	const staging = dataDir + unfinished
	before, err := u.root.ReadFile(rowsFile)
	if err != nil {
		return err
	}
	if err := u.root.RemoveAll(staging); err != nil {
		return err
	}
	initdb := tool{line: []string{u.next.installed[1], "-D", filepath.Join(u.dir, staging)}}
	if err := initdb.with(initdbArguments...).tell(ctx, ""); err != nil {
		return err
	}
	if err := u.carrySettings(staging); err != nil {
		return err
	}
	if err := u.withPostgres(ctx, staging, func(p postgresApp) error { return u.loadExport(ctx, p) }); err != nil {
		return err
	}
	err = u.withPostgres(ctx, staging, func(p postgresApp) error {
		after, err := p.countRows(ctx)
		if err != nil {
			return err
		}
		return sameRows(strings.Split(string(before), "\n"), after)
	})
	if err != nil {
		return err
	}
	if err := u.rename(staging, dataDir); err != nil {
		return err
	}
	return errors.Join(u.root.RemoveAll(oldData), u.root.Remove(exportFile), u.root.Remove(rowsFile))
}

// carrySettings copies the settings, and the files that a person has put beside them.
func (u *upgrade) carrySettings(staging string) error {
	entries, err := fs.ReadDir(u.root.FS(), oldData)
	if err != nil {
		return err
	}
	for _, e := range entries {
		name := e.Name()
		if !e.Type().IsRegular() || name == postgresVersionFile || strings.HasPrefix(name, "postmaster.") || strings.HasPrefix(name, "backup_") {
			continue
		}
		if err := copyFile(filepath.Join(u.dir, oldData, name), filepath.Join(u.dir, staging, name)); err != nil {
			return err
		}
	}
	return nil
}

// loadExport leaves out the statement that makes the administrator, since initdb has done that.
func (u *upgrade) loadExport(ctx context.Context, p postgresApp) error {
	dump, err := u.root.Open(exportFile)
	if err != nil {
		return err
	}
	defer dump.Close()
	in := bufio.NewReader(dump)
	createAdmin := regexp.MustCompile(`^CREATE ROLE "?` + regexp.QuoteMeta(ownName()) + `"?;\n`)
	var head bytes.Buffer
	for {
		line, err := in.ReadBytes('\n')
		if err != nil {
			return fmt.Errorf("the dump does not make the administrator: %w", err)
		}
		if createAdmin.Match(line) {
			break
		}
		head.Write(line)
	}
	if err := p.psql(scratchPort, "postgres").run(ctx, io.MultiReader(&head, in), nil); err != nil {
		return err
	}
	analyse := tool{line: []string{p.bin("vacuumdb"), "-w", "-h", u.RunDir, "-p", fmt.Sprint(scratchPort), "--all", "--analyze-only"}}
	if err := analyse.tell(ctx, ""); err != nil {
		return err
	}
	return p.psql(scratchPort, "postgres").tell(ctx, "checkpoint;") // so that it stops in time
}

func sameRows(before, after []string) error {
	for _, row := range before {
		if _, found := slices.BinarySearch(after, row); !found {
			return fmt.Errorf("the new version lacks this table, or its count of rows: %s", row)
		}
	}
	return nil
}
