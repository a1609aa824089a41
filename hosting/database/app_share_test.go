package database

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
)

func TestOnlyTablesThatGrowIntoTheReserveAreHeld(t *testing.T) {
	const mb = 1 << 20
	var a account
	for i, look := range []struct {
		size, open int64
		held       bool
	}{
		{3000, 50000, false}, // a large import, with room
		{3001, 0, false},     // others have filled the colony
		{3060, 0, false},
		{3070, 0, true},
		{3070, 200, true}, // a little room would be gone at once
		{3070, 600, false},
		{3270, 400, true}, // the next look would be too late
		{3000, 100, false},
	} {
		if held := a.overdraws(look.size*mb, room{look.open * mb, 512 * mb}); held != look.held {
			t.Errorf("look %d: held is %v", i, held)
		}
	}
}

func TestReleasedSettingsGetMoreConnections(t *testing.T) {
	const released = "\nshared_buffers = 64MB\nmax_connections = 50\nmax_wal_size = 256MB\n" // as 0.7.0 wrote them
	edited := strings.Replace(released, "50", "30", 1)
	lowered := strings.Replace(postgresSizes, "100", "50", 1)
	for before, want := range map[string]string{released: postgresSizes, edited: edited, lowered: lowered} {
		file := t.TempDir() + "/postgresql.conf"
		check(t, os.WriteFile(file, []byte(before), 0o600))
		widen(file, postgresReleased, postgresConnections)
		if got, _ := os.ReadFile(file); string(got) != want {
			t.Errorf("%q became %q", before, got)
		}
	}
}

func (r *rig) step(step Step, db *spec.AppDatabase, hold bool) (all map[string]Usage) {
	r.t.Helper()
	server, err := r.Client.server(r.t.Context(), db)
	check(r.t, err)
	var out bytes.Buffer
	q := request(step, server, db, "")
	q.Hold, q.Out = hold, &out
	check(r.t, r.Send(r.t.Context(), server, q))
	_ = json.Unmarshal(out.Bytes(), &all) // only Measure prints
	return all
}

// shares needs the statement that sets a user's limit of connections.
func (r *rig) shares(limit string, usual int) {
	t, ctx := r.t, r.t.Context()
	shop, blog := r.ensure("my-shop", r.server.Name), r.ensure("blog", r.server.Name)
	for _, db := range []*spec.AppDatabase{shop, blog} {
		r.own(db, "create table s (n int); insert into s values (1);", "")
	}
	r.gets(r.admin(""), fmt.Sprintf(limit, shop.Name), "")
	r.ensure("my-shop", r.server.Name)
	lived := r.session(shop)
	refused(t, r.client(shop, shop.Name).tell(ctx, "select 1;"), "connections")
	r.own(blog, "select n from s;", "1")
	all := r.step(Measure, shop, false)
	if u := all[shop.Name]; u.Limit != 1 || u.Connections != 1 || u.Bytes == 0 || u.Held || all[blog.Name].Limit != usual {
		t.Errorf("%+v", all)
	}
	lived()

	lived, bystander := r.session(blog), r.session(shop)
	r.step(Share, blog, true)
	if lived() || !bystander() || !r.step(Measure, shop, false)[blog.Name].Held {
		t.Error("a hold must end the sessions of its own application, and only those")
	}
	if r.client(blog, blog.Name).tell(ctx, "insert into s values (2);") == nil {
		t.Error("a held application writes")
	}
	prompt := r.client(blog, blog.Name)
	prompt.env = append(prompt.env, "PGOPTIONS="+WritablePostgres)
	r.gets(prompt, "select n from s; truncate table s;", "1")
	r.step(Share, blog, false)
	r.own(blog, "insert into s values (3); select n from s;", "3")
	if r.step(Measure, shop, false)[blog.Name].Held {
		t.Error("it is still held")
	}
}

// loads returns an application with the table l, and a function that replaces its database.
func (r *rig) loads(title, end string) (*spec.AppDatabase, func(string) error) {
	t, ctx := r.t, r.t.Context()
	db := r.ensure("loaded", r.server.Name)
	r.Feed = func(ctx context.Context, _ string, sql io.Reader) error {
		return r.client(db, db.Name+".new").run(ctx, sql, nil)
	}
	load := func(dump string) error {
		loaded, err := r.Load(ctx, "loaded", db, strings.NewReader(dump))
		if err == nil {
			err = loaded.Switch(ctx)
		}
		check(t, r.Discard(ctx, db))
		r.isClean()
		return err
	}
	const table = "create table l (n int);\ninsert into l values (2);\n"
	r.own(db, "create table l (n int); insert into l values (1);", "")
	refused(t, load(" \n"), "is empty")
	refused(t, load("\x1f\x8b\x08"), "cut short")
	refused(t, load(title+table), "cut short")
	refused(t, load(table+"nonsense;\n"), "nonsense")
	overtaken, err := r.Load(ctx, "loaded", db, strings.NewReader(table))
	check(t, err)
	refused(t, load(table+"drop table "+db.Name+".l;\n"), db.Name)
	refused(t, overtaken.Switch(ctx), "another restore")
	r.own(db, "select n from l;", "1")
	check(t, load(title+table+end))
	r.own(db, "select n from l;", "2")
	return db, load
}

func TestPostgreSQLSharesAndLoads(t *testing.T) {
	r := newRig(t, "postgres", "psql")
	if r == nil {
		return
	}
	r.shares("alter role %s connection limit 1;", 50)
	db, load := r.loads("--\n-- PostgreSQL database dump\n", "-- PostgreSQL database dump complete\n")
	refused(t, load("-- MariaDB dump 10.19\n"), "has --db postgres")
	const extension = "CREATE EXTENSION IF NOT EXISTS pg_buffercache WITH SCHEMA public;\nCOMMENT ON EXTENSION pg_buffercache IS 'x';\n"
	refused(t, load(extension), "permission denied")
	r.gets(r.admin(db.Name), "create extension pg_buffercache schema public;", "")
	check(t, load(extension+"create extension citext;\n"))
	r.own(db, "select extname from pg_extension where extowner::regrole::text = current_user;", "citext")
}

func TestMariaDBSharesAndLoads(t *testing.T) {
	r := newRig(t, "mariadb", "mariadb")
	if r == nil {
		return
	}
	r.shares("alter user %s with max_user_connections 1;", 100)
	db, load := r.loads("-- MariaDB dump 10.19\n", "-- Dump completed on 2027-01-01\n")
	other := r.ensure("other", "mariadb")
	r.own(other, `create table u (s text); insert into u values ('\nCREATE DEFINER=`+"`a`@`b`"+`'); create view v as select length(s) from u;
		create trigger g before insert on u for each row set new.s = 'set';
		create function f() returns int deterministic return 7; create event e on schedule every 1 day do delete from u;`, "")
	dump, err := tool{[]string{"mariadb-dump", "--no-defaults", "-h127.0.0.1", "-P" + r.port, "-u" + other.Name, "--routines", "--events", other.Name},
		[]string{"MYSQL_PWD=" + other.Password}}.ask(t.Context(), "")
	check(t, err)
	check(t, load(dump))
	r.own(db, "insert into u values ('x'); select * from v; select f(), count(*) from information_schema.events;", "23 3 7 1")
	r.gets(r.admin(""), "select count(*) from mysql.user where user like '%new';", "0")
}

func TestPostGISIsLoadedAndRestored(t *testing.T) {
	if found, _ := filepath.Glob("/usr/share/postgresql/*/extension/postgis.control"); len(found) == 0 {
		t.Skip("needs PostGIS: run make suite NAME=databases")
	}
	r := newRig(t, "postgres", "psql")
	if r == nil {
		return
	}
	const proof = "select st_astext(g), auth_name from places, spatial_ref_sys where srid = 990000;"
	first := r.ensure("first", "postgres")
	r.gets(r.admin(first.Name), "create extension postgis schema public; insert into public.spatial_ref_sys values (990000, 'own');", "")
	r.own(first, "create table places (g geometry); insert into places values ('point(1 2)');", "")
	r.snapshot("before")
	r.own(first, "delete from places;", "")
	r.restore(first, "before")
	r.own(first, proof, "POINT(1 2) own")
	dump, err := tool{[]string{"pg_dump", "-h127.0.0.1", "-p" + r.port, "-U" + first.Name, "--no-owner", "--no-privileges", first.Name},
		[]string{"PGPASSWORD=" + first.Password}}.ask(t.Context(), "")
	check(t, err)
	db, load := r.loads("-- PostgreSQL database dump\n", "-- PostgreSQL database dump complete\n")
	check(t, load(dump))
	r.snapshot("loaded")
	r.restore(db, "loaded")
	r.own(db, proof, "POINT(1 2) own")
}
