package database

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
)

func (r *rig) ask(db *spec.AppDatabase, sql string) string {
	r.t.Helper()
	out, err := r.client(db, db.Name).ask(r.t.Context(), sql)
	check(r.t, err)
	return strings.Join(strings.Fields(out), " ")
}

// returnsExactly fills a database, and restores it after damage. The proof must print the same.
// inexact makes the table odd in another database, which shares the snapshot and cannot come back.
func (r *rig) returnsExactly(types, damage, proof, inexact string) (db, odd *spec.AppDatabase) {
	t, ctx := r.t, r.t.Context()
	db, odd = r.ensure("exact", r.server.Name), r.ensure("first", r.server.Name)
	r.own(odd, inexact, "")
	r.own(db, sample(t, types), "")
	want := r.ask(db, proof)
	for one, isOnDisk := range map[*spec.AppDatabase]bool{db: false, odd: true} {
		if isWhole, err := r.CheckAlone(ctx, one, "deploy"); err != nil || isWhole != isOnDisk {
			t.Errorf("%s has all its rows on disk: %t, %v", one.Name, isWhole, err)
		}
	}
	check(t, r.WithAllRows(ctx, db, "deploy", func() error {
		r.snapshot("deploy")
		return nil
	}))
	r.isClean()
	r.own(db, damage, "")
	r.restore(db, "deploy")
	r.own(db, proof, want)
	r.isClean()

	_, err := r.Prepare(ctx, odd, "deploy", false)
	refused(t, err, "odd would not come back exactly")

	// Any other snapshot lacks the volatile rows, even if it has the file of another one.
	check(t, os.Rename(r.snapshots+"/deploy", r.snapshots+"/night"))
	_, err = r.Prepare(ctx, db, "night", false)
	refused(t, err, "the snapshot lacks the rows of ")
	refused(t, err, "--allow-empty-tables")
	r.own(db, proof, want)
	return db, odd
}

// acceptsEmpty goes back to the snapshot that lacks the volatile rows.
func (r *rig) acceptsEmpty(db *spec.AppDatabase) {
	restore, err := r.Prepare(r.t.Context(), db, "night", true)
	check(r.t, err)
	check(r.t, restore.Switch(r.t.Context()))
	check(r.t, r.Discard(r.t.Context(), db))
}

func TestMariaDBGivesBackEveryTypeAndTakesRealDumps(t *testing.T) {
	r := newRig(t, "mariadb", "mariadb")
	if r == nil {
		return
	}
	const rows = "checksum table every, many, `A ``b'.c`, carts; select cast(f as double) from history;"
	// With both kinds of empty string in one column, the dump cannot tell them apart.
	const inexact = "set sql_mode = ''; create table odd (e enum('', 'a')); insert into odd values ('no member');"
	db, _ := r.returnsExactly("types.mysql", "delete from history; drop table many; alter database comment '';",
		rows+"checksum table history, tickets; show create table every; select schema_comment from information_schema.schemata; select count(*) from information_schema.triggers;", inexact)

	var dump strings.Builder
	check(t, DumpMariaDB(t.Context(), &dump, db.Name, db.Password, r.port))
	other := r.ensure("other", "mariadb")
	if doubts := r.bring(other, dump.String()).Doubts; len(doubts) > 0 {
		t.Error(doubts)
	}
	r.own(other, rows, strings.ReplaceAll(r.ask(db, rows), db.Name, other.Name))

	r.acceptsEmpty(db)
	r.own(db, "select count(*) from carts; select count(*) from many;", "0 2000")
	r.takesDumpsOfMySQL()
}

func TestPostgreSQLGivesBackEveryTypeAndTakesRealDumps(t *testing.T) {
	r := newRig(t, "postgres", "psql")
	if r == nil {
		return
	}
	ctx := t.Context()
	const proof = `show timezone; show extra_float_digits; show work_mem; select shobj_description(oid, 'pg_database') from pg_database where datname = current_user;
		set extra_float_digits = 3; select md5(string_agg(e::text, '' order by id)) from every e; select a, b, c from child; table parts; select lo_get(4711);
		select count(*), md5(string_agg(c::text, '' order by id)) from "Carts*" c; select last_value from "Carts*_id_seq";`
	// A load computes a generated column anew.
	const function = "create or replace function f() returns int immutable language plpgsql as 'begin return %d; end';"
	inexact := fmt.Sprintf(function+"create table odd (n int generated always as (f()) stored); insert into odd default values;"+function, 1, 2)
	db, odd := r.returnsExactly("types.pgsql", `delete from parts; alter role current_user set timezone = 'UTC'; alter role current_user set work_mem = '9MB';`, proof, inexact)
	r.own(odd, "table odd;", "1")

	// A release that has used up its connections gets its deploy and its restore. A hold stays.
	r.step(Share, db, true)
	r.gets(r.admin(""), fmt.Sprintf("alter role %s connection limit 1;", db.Name), "")
	lived := r.session(db)
	r.ensure("exact", "postgres")
	if !lived() {
		t.Error("a deploy has ended a session")
	}
	defer r.session(db)()
	r.acceptsEmpty(db)
	r.gets(r.admin(""), fmt.Sprintf("alter role %s connection limit 50;", db.Name), "")
	r.own(db, `select count(*) from "Carts*"; show default_transaction_read_only; show timezone;`, "0 on Asia/Kathmandu")

	r.prepare(db, "night") // no row is left to lose
	check(t, r.Discard(ctx, db))
	r.takesDumpsOfPostgreSQL()
}
