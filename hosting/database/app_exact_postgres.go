// This file saves PostgreSQL's unlogged tables and role settings, and computes the checksums of a
// restore. The administrator never calls an application's function, not even for a cast. It reads
// rows only by pg_dump, or in a database that the application cannot enter.

package database

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
)

// In these texts, {name} is the database and its user.
const (
	// postgresOwn leaves out the tables of the server and of extensions.
	postgresOwn = `pg_class c join pg_namespace n on n.oid = relnamespace where nspname !~ '^(pg_|information_schema$)'
  and not exists (select from pg_depend where classid = 'pg_class'::regclass and objid = c.oid and deptype = 'e')`
	postgresUnlogged = `select c.oid::regclass from ` + postgresOwn + ` and relpersistence = 'u' and relkind = 'r' and pg_relation_size(c.oid) %s order by 1;`
	// These are arguments for pg_dump.
	postgresUnloggedPatterns = `select coalesce(json_agg(format('--table="%s"."%s"', replace(nspname, '"', '""'), replace(relname, '"', '""'))), '[]')
  from ` + postgresOwn + ` and relpersistence = 'u' and relkind in ('r', 'S');`

	// A dump may change the order of inherited columns. A materialized view is computed anew.
	postgresChecksums = `\pset fieldsep '\t'
set role none; set client_encoding = 'UTF8'; set timezone = 'UTC'; set datestyle = 'ISO, YMD'; set intervalstyle = postgres;
set extra_float_digits = 3; set bytea_output = hex; set lc_monetary = 'C'; set quote_all_identifiers = off;
select format('select %L, count(*), sum(hashtextextended(textin(record_out(row(%s))), 0)) from only %s', c.oid::regclass,
    (select string_agg(quote_ident(attname), ', ' order by attname) from pg_attribute
      where attrelid = c.oid and attnum > 0 and not attisdropped and (relkind = 'r' or attname <> 'log_cnt')), c.oid::regclass)
  from ` + postgresOwn + ` and relkind in ('r', 'S') and (relpersistence = 'p' or not {saved}) order by nspname, relname \gexec
select 'the large objects', (select count(*) from pg_largeobject_metadata), sum(hashtextextended(concat(loid, ' ', pageno, data), 0))
  from pg_largeobject where data <> '';
`

	// A hold belongs to the present, so neither does it come back nor does it end.
	postgresRoleSettings = `select array(select s from unnest(rolconfig) s
  where not ('honeyant.held=on' = any(rolconfig) and s in ('honeyant.held=on', 'default_transaction_read_only=on')))
  from pg_roles where rolname = '{name}';
`
	postgresSetRole = `select coalesce('honeyant.held=on' = any(rolconfig), false) as held from pg_roles where rolname = '{name}' \gset
delete from pg_db_role_setting where setdatabase = 0 and setrole = '{name}'::regrole;
insert into pg_db_role_setting select 0, '{name}'::regrole, settings
  from cast(convert_from(decode('{settings}', 'hex'), 'UTF8') as text[]) settings where settings <> '{}';
\if :held
alter role {name} set honeyant.held = on;
alter role {name} set default_transaction_read_only = on;
\endif
`
)

// unloggedDump returns a pg_dump of the rows of the unlogged tables, if there are any.
func (p postgresApp) unloggedDump(ctx context.Context, database string) (_ tool, hasAny bool, _ error) {
	list, err := p.psql(p.Port, database).ask(ctx, postgresUnloggedPatterns)
	if err != nil {
		return tool{}, false, err
	}
	var patterns []string
	err = json.Unmarshal([]byte(list), &patterns)
	dump := p.asAdmin("pg_dump", p.Port, database).with("--data-only", "--encoding=UTF8", fmt.Sprint("--lock-wait-timeout=", lockDeadline.Milliseconds()))
	return dump.with(patterns...), len(patterns) > 0, err
}

func (p postgresApp) hasVolatile(ctx context.Context) (bool, error) {
	_, hasAny, err := p.unloggedDump(ctx, p.name)
	return hasAny, err
}

func (p postgresApp) save(ctx context.Context) error {
	found, err := p.has(ctx, p.live(), p.name)
	if !found {
		return err
	}
	dump, hasAny, err := p.unloggedDump(ctx, p.name)
	if !hasAny {
		return err
	}
	return p.saveRows(func(out io.Writer) error { return dump.with("--format=custom").run(ctx, nil, out) })
}

// checkUnlogged needs the scratch server. It has the rows only if the server had been stopped.
func (p postgresApp) checkUnlogged(ctx context.Context) error {
	if p.hasSavedRows() {
		return nil
	}
	lacking, err := p.psql(scratchPort, p.name).ask(ctx, fmt.Sprintf(postgresUnlogged, "= 0"))
	if lacking == "" || err != nil {
		return err
	}
	var filled string
	found, err := p.has(ctx, p.live(), p.name)
	if found {
		filled, err = p.psql(p.Port, p.name).ask(ctx, fmt.Sprintf(postgresUnlogged, "> 0"))
	}
	if err != nil {
		return err
	}
	return p.checkNoneEmptied(lines(lacking), lines(filled))
}

func (p postgresApp) checksums(ctx context.Context, port int, database string) (string, error) {
	return p.psql(port, database).ask(ctx, strings.ReplaceAll(postgresChecksums, "{saved}", fmt.Sprint(p.hasSavedRows())))
}

// verify compares the sealed database with the snapshot.
func (p postgresApp) verify(ctx context.Context, want string) error {
	sealed := p.name + "." + p.Attempt
	got, err := p.checksums(ctx, p.Port, sealed)
	if err != nil {
		return err
	}
	if err := compareChecksums(want, got); err != nil || !p.hasSavedRows() {
		return err
	}
	again, hasAny, err := p.unloggedDump(ctx, sealed)
	if !hasAny {
		return err
	}
	saved, err := sumCopies(ctx, tool{line: []string{p.bin("pg_restore"), "--file=-", p.savedRows(p.scratch)}})
	loaded, failure := sumCopies(ctx, again)
	if err == nil && failure == nil && saved != loaded {
		return notExact("the unlogged tables")
	}
	return errors.Join(err, failure)
}

// sumCopies adds up the rows in the SQL that a tool prints.
func sumCopies(ctx context.Context, t tool) (rowSum, error) {
	isInside := false
	return sumLines(ctx, func(out io.Writer) error { return t.run(ctx, nil, out) }, func(line string) bool {
		isRow := isInside && line != "\\.\n"
		isInside = isRow || strings.HasSuffix(line, " FROM stdin;\n")
		return isRow
	})
}

// roleFile has the role's settings in the snapshot, from Prepare until Switch.
func (p postgresApp) roleFile() string { return p.dumpFile() + ".role" }

// setRole returns the statements that restore those. A load leaves the role as it is.
func (p postgresApp) setRole() (string, error) {
	settings, err := os.ReadFile(p.roleFile())
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return strings.ReplaceAll(postgresSetRole, "{settings}", fmt.Sprintf("%x", settings)), err
}
