// This file manages an application's database on PostgreSQL. A restore loads NAME.new as the
// application's user, renames it to NAME.ATTEMPT once it is whole, and swaps that for NAME in one
// commit.

package database

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/wait"
)

// reloadDeadline is how long the server may take to read its rules again.
const reloadDeadline = 30 * time.Second

// roomDeadline is how long a restore tries to get one of the application's connections.
const roomDeadline = 30 * time.Second

const evictPace = time.Second

// In these texts, {name} is the database and its user.
const (
	// Everybody may connect to the databases of others, unless a rule says no.
	postgresRules = "host {name},{name}.new {name} all scram-sha-256\nhost all {name} all reject\nlocal all {name} reject\n"

	postgresRole = `select 'create role {name} login' where to_regrole('{name}') is null \gexec
`
	postgresAdmit = postgresRole + postgresLimit + `select pg_reload_conf();
alter role {name} password '{verifier}';
`
	postgresCreate = `select 'create database "{database}" owner {name} template template0'
  where not exists (select from pg_database where datname = '{database}') \gexec
revoke all on database "{database}" from public;
`
	postgresDiscard = `select pg_terminate_backend(pid) from pg_stat_activity where datname ^@ '{name}.';
select format('drop database %I', datname) from pg_database where datname ^@ '{name}.' \gexec
`
	// Only an administrator can make some extensions. This prints the statements for those.
	postgresExtensions = `select format('create extension if not exists %I schema %s;', extname, extnamespace::regnamespace)
  from pg_extension where extowner <> '{name}'::regrole and extnamespace::regnamespace::text in ('public', 'pg_catalog') order by oid;
`
	// A dump lacks what ALTER DATABASE has set. This prints statements that copy it unevaluated.
	postgresSettings = `select format($$insert into pg_db_role_setting select d.oid, r.oid, convert_from(decode(%L, 'hex'), 'UTF8')::text[]
  from pg_database d, (select oid, rolname from pg_roles union select 0, '') r where d.datname = '{name}.new' and r.rolname = %L;$$,
  encode(convert_to(setconfig::text, 'UTF8'), 'hex'), coalesce(rolname, ''))
  from pg_db_role_setting join pg_database d on d.oid = setdatabase left join pg_roles r on r.oid = setrole where datname = '{name}';
select format('comment on database "{name}.new" is %L; alter database "{name}.new" connection limit %s;', shobj_description(oid, 'pg_database'), datconnlimit)
  from pg_database where datname = '{name}';
`
	// A release that has leaked its whole share would keep out the load that replaces its data.
	postgresMakeRoom = `select pg_terminate_backend(pid) from pg_stat_activity where usename = '{name}' and datname = '{name}' and state ^@ 'idle'
  and (select count(*) from pg_stat_activity where usename = '{name}') >= (select nullif(rolconnlimit, -1) from pg_roles where rolname = '{name}');
`
	postgresSeal = `select pg_terminate_backend(pid) from pg_stat_activity where datname = '{name}.new';
alter database "{name}.new" rename to "{name}.{attempt}";
`
	postgresEvict = "select pg_terminate_backend(pid) from pg_stat_activity where datname = '{name}';\n"
	// Whoever has been let into the database keeps that right. The caller commits.
	postgresSwitch = postgresEvict + `begin;
select format('grant %s on database "{name}.{attempt}" to %s', privilege_type, grantee::regrole)
  from pg_database, aclexplode(datacl) where datname = '{name}' and grantee <> 0 \gexec
select 'alter database {name} rename to "{name}.old"' from pg_database where datname = '{name}' \gexec
alter database "{name}.{attempt}" rename to {name};
`
)

// scratchPort only names the scratch server's socket. A recipe's server cannot have it.
const scratchPort = 1

// extensionComment is an entry of a dump that only the extension's owner could load.
var extensionComment = lazyregexp.New(`(?m)^\d+; 0 0 COMMENT - EXTENSION .*$`)

type postgresApp struct{ *job }

func (p postgresApp) fill(text string) string {
	return strings.NewReplacer("{name}", p.name, "{attempt}", p.Attempt, "{usual}", p.hasUsualLimit()).Replace(text)
}

func (p postgresApp) bin(name string) string { return filepath.Join(filepath.Dir(p.program), name) }

// asAdmin returns a client of the administrator. Its options overrule those of a database's owner.
func (p postgresApp) asAdmin(client string, port int, database string) tool {
	return tool{[]string{p.bin(client), "-w", "-h", p.RunDir, "-p", strconv.Itoa(port), "-d", database},
		[]string{"PGOPTIONS=-c search_path=pg_catalog -c statement_timeout=0 -c synchronous_commit=on " + WritablePostgres}}
}

// asOwner returns a client of the application's user. Its commits last from the next one on.
func (p postgresApp) asOwner(client, database string) tool {
	return tool{[]string{p.bin(client), "-w", "-h", "127.0.0.1", "-p", strconv.Itoa(p.Port), "-U", p.name, "-d", database},
		[]string{"PGPASSWORD=" + p.Database.Password, "PGOPTIONS=-c synchronous_commit=off " + WritablePostgres}}
}

func (p postgresApp) psql(port int, database string) tool {
	return p.asAdmin("psql", port, database).with("-XqAt", "-v", "ON_ERROR_STOP=1")
}

func (p postgresApp) live() tool { return p.psql(p.Port, "postgres") }

func (p postgresApp) has(ctx context.Context, server tool, database string) (bool, error) {
	out, err := server.ask(ctx, "select 1 from pg_database where datname = '"+database+"';")
	return out != "", err
}

func (p postgresApp) ensure(ctx context.Context) error {
	found, err := p.has(ctx, p.live(), p.name)
	if err != nil {
		return err
	}
	if found || !p.Made {
		return p.provide(ctx, p.name)
	}
	if err := p.live().tell(ctx, p.fill(postgresRole)); err != nil { // a dump names it too
		return err
	}
	return p.lost(p.fill("create database {name} owner {name};"))
}

// provide makes a database that only the application's user can enter, and waits until it can.
func (p postgresApp) provide(ctx context.Context, database string) error {
	if err := p.addRules(ctx); err != nil {
		return err
	}
	verifier := p.recipe.Verifier(p.Database.Password, p.name)
	sql := strings.NewReplacer("{verifier}", verifier, "{database}", database).Replace(postgresAdmit + postgresCreate)
	if err := p.live().tell(ctx, p.fill(sql)); err != nil {
		return err
	}
	for began := time.Now(); ; {
		err := p.asOwner("psql", database).with("-X").tell(ctx, "")
		if isShareUsedUp(err) { // the server checks that after the rules and the password
			return nil
		}
		if err == nil || time.Since(began) > reloadDeadline || wait.For(ctx, pace) != nil {
			return err
		}
	}
}

func isShareUsedUp(err error) bool {
	return err != nil && strings.Contains(err.Error(), "too many connections for role")
}

// addRules puts them first, since the first that matches decides.
func (p postgresApp) addRules(ctx context.Context) error {
	release, err := p.lock(ctx, "rules")
	if err != nil {
		return err
	}
	defer release()
	path, rules := filepath.Join(p.data, "pg_hba.conf"), p.fill(postgresRules)
	before, err := os.ReadFile(path)
	if err != nil || strings.Contains("\n"+string(before), "\n"+rules) {
		return err
	}
	return config.WriteFile(path, append([]byte(rules), before...), 0o600)
}

// postgresSnapshot is what the administrator has found in a snapshot, beside the dump.
type postgresSnapshot struct {
	extensions, settings string // statements for before and after the load
	checksums            string
}

func (p postgresApp) prepare(ctx context.Context) error {
	past, err := postgresApp{p.original()}.readSnapshot(ctx)
	if err != nil {
		return err
	}
	past.settings = strings.ReplaceAll(past.settings, p.original().name, p.name)
	if err := p.provideStaging(ctx, past.extensions); err != nil {
		return err
	}
	entries, err := tool{line: []string{p.bin("pg_restore"), "--list", p.dumpFile()}}.ask(ctx, "")
	if err != nil {
		return err
	}
	list := p.dumpFile() + ".list"
	if err := os.WriteFile(list, []byte(extensionComment.ReplaceAllString(entries, "")), 0o600); err != nil {
		return err
	}
	loads := [][]string{{"--use-list", list, p.dumpFile()}}
	if p.hasSavedRows() { // they must come before the triggers and the foreign keys
		loads = [][]string{
			{"--use-list", list, "--section=pre-data", "--section=data", p.dumpFile()},
			{p.savedRows(p.scratch)},
			{"--use-list", list, "--section=post-data", p.dumpFile()},
		}
	}
	for _, arguments := range loads {
		if err := p.restoreAsOwner(ctx, arguments); err != nil {
			return err
		}
	}
	if err := p.live().tell(ctx, past.settings+"\n"+p.fill(postgresSeal)); err != nil {
		return err
	}
	return p.verify(ctx, past.checksums)
}

func (p postgresApp) restoreAsOwner(ctx context.Context, arguments []string) error {
	load := p.asOwner("pg_restore", p.name+".new").with("--exit-on-error", "--no-owner")
	if p.From != nil { // they name the other application's user and its guests
		load = load.with("--no-privileges")
	}
	load = load.with(arguments...)
	for began := time.Now(); ; {
		err := load.tell(ctx, "")
		if !isShareUsedUp(err) || time.Since(began) > roomDeadline {
			return err
		}
		if err := p.live().tell(ctx, p.fill(postgresMakeRoom)); err != nil {
			return err
		}
	}
}

// readSnapshot makes the dump.
func (p postgresApp) readSnapshot(ctx context.Context) (past postgresSnapshot, _ error) {
	program, data, err := p.scratchData(ctx)
	if err != nil {
		return past, err
	}
	if err := os.RemoveAll(filepath.Join(data, "postmaster.pid")); err != nil {
		return past, err
	}
	err = p.withScratch(ctx, p.scratchServer(program, data), syscall.SIGQUIT, p.psql(scratchPort, "postgres"), func() error {
		return p.readScratch(ctx, &past)
	})
	return past, err
}

func (p postgresApp) readScratch(ctx context.Context, past *postgresSnapshot) error {
	client := p.psql(scratchPort, "postgres")
	found, err := p.has(ctx, client, p.name)
	if err != nil {
		return err
	}
	if !found {
		return errNotInSnapshot
	}
	if err := p.checkUnlogged(ctx); err != nil {
		return err
	}
	past.extensions, err = p.psql(scratchPort, p.name).ask(ctx, p.fill(postgresExtensions))
	if err != nil {
		return err
	}
	past.settings, err = client.ask(ctx, p.fill(postgresSettings))
	if err != nil {
		return err
	}
	past.checksums, err = p.checksums(ctx, scratchPort, p.name)
	if err != nil {
		return err
	}
	role, err := client.ask(ctx, p.fill(postgresRoleSettings))
	if err != nil {
		return err
	}
	if err := os.WriteFile(p.roleFile(), []byte(role), 0o600); err != nil {
		return err
	}
	// The owner could not read rows that a policy hides from it.
	dump := p.asAdmin("pg_dump", scratchPort, p.name).with("--format=custom", "--compress=0")
	if p.hasSavedRows() {
		dump = dump.with("--no-unlogged-table-data")
	}
	return p.dump(func(out io.Writer) error { return dump.run(ctx, nil, out) })
}

// scratchServer overrules the settings that may name the running server's files, and its archive.
func (p postgresApp) scratchServer(program, data string) tool {
	return tool{line: []string{program, "-D", data, "-h", "", "-k", p.RunDir, "-p", strconv.Itoa(scratchPort), "-F", "-B", "16MB",
		"--data_directory=" + data, "--hba_file=" + data + "/pg_hba.conf", "--external_pid_file=" + data + "/scratch.pid",
		"--archive_mode=off", "--logging_collector=off", "--log_destination=stderr", "--ssl=off",
		"--autovacuum=off", "--max_worker_processes=0", "--huge_pages=off"}}
}

func (p postgresApp) switchOver(ctx context.Context) error {
	found, err := p.has(ctx, p.live(), p.name+"."+p.Attempt)
	if err != nil {
		return err
	}
	if !found {
		return errNotPrepared
	}
	role, err := p.setRole()
	if err != nil {
		return err
	}
	defer p.evict(ctx)()
	if err := p.live().tell(ctx, p.fill(postgresSwitch+role+"commit;")); err != nil {
		return fmt.Errorf("%w. The database is whole, in its old state or the new one", err)
	}
	return nil
}

// evict ends the sessions that an application has opened again before the rename locked it out. The
// rename waits 5 s for those.
func (p postgresApp) evict(ctx context.Context) (stop func()) {
	ctx, stop = context.WithCancel(ctx)
	go func() {
		for wait.For(ctx, evictPace) == nil {
			_ = p.live().tell(ctx, p.fill(postgresEvict)) // the rename tells if one stays
		}
	}()
	return stop
}

func (p postgresApp) discard(ctx context.Context) error {
	return p.live().tell(ctx, p.fill(postgresDiscard))
}
