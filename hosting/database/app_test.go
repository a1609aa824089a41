package database

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/fsutil"
)

func TestTheRecordComesFirstAndFollowsItsServer(t *testing.T) {
	ctx, cut := t.Context(), errors.New("cut off")
	c := &Client{Registry: registrytest.New(), Mount: "/colony", Say: func(string) {}}
	var sent []Request
	c.Send = func(_ context.Context, _ spec.Service, r Request) error {
		a, err := spec.LoadApp(ctx, c.Registry, "my-shop")
		if err != nil || *a.Database != r.Database {
			t.Errorf("the record has %+v, %v", a.Database, err)
		}
		sent = append(sent, r)
		return cut
	}
	define(t, c, spec.Service{Path: "/mariadb", Port: 80})
	for kind, want := range map[string]string{"redis": "choose postgres or mariadb", "mariadb": "/colony/mariadb is another service"} {
		_, err := c.Ensure(ctx, "my-shop", kind)
		refused(t, err, want)
	}
	define(t, c, spec.Service{Path: "/two", Recipe: "postgres", Port: 5432})
	define(t, c, spec.Service{Path: "/one", Recipe: "postgres", Port: 5433})
	_, err := c.Ensure(ctx, "my-shop", "postgres")
	refused(t, err, "cut off")

	cut = nil
	define(t, c, spec.Service{Path: "/postgres", Recipe: "postgres", Port: 5434})
	define(t, c, spec.Service{Path: "/one", Recipe: "postgres", Port: 6000})
	db, err := c.Ensure(ctx, "my-shop", "PostgreSQL")
	check(t, err)
	want := sent[0].Database
	want.Address = "127.0.0.7:16000"
	if *db != want || db.Server != "/one" || sent[1].Port != 6000 || !strings.HasPrefix(db.Name, "app_my_shop_") {
		t.Errorf("%+v after %+v", db, sent)
	}
	_, err = c.Ensure(ctx, "my-shop", "mariadb")
	refused(t, err, "has its data in postgres")
	define(t, c, spec.Service{Path: "/one", Recipe: "redis", Port: 6000})
	_, err = c.Ensure(ctx, "my-shop", "postgres")
	refused(t, err, "honeyant service add /colony/one --recipe postgres")
}

func TestOnlyPlainWordsReachTheServer(t *testing.T) {
	good := spec.AppDatabase{Recipe: "postgres", Name: newName(strings.Repeat("a", 32)), Password: "secret"}
	refused(t, Serve(t.Context(), t.TempDir(), Request{Step: Ensure, Database: good}), "holds no database")
	for _, r := range []Request{
		{Step: Ensure, Database: spec.AppDatabase{Name: "app", Password: "secret"}},
		{Step: Ensure, Database: spec.AppDatabase{Name: good.Name + "'", Password: "secret"}},
		{Step: Ensure, Database: spec.AppDatabase{Name: good.Name}},
		{Step: Switch, Database: good, Attempt: "../x"},
	} {
		refused(t, Serve(t.Context(), t.TempDir(), r), "damaged")
	}
}

// story is what both servers must do. rich makes more than tables, and proof prints want with it.
func (r *rig) story(rich, proof, want string) (shop *spec.AppDatabase) {
	t, ctx, kind := r.t, r.t.Context(), r.server.Name
	shop, blog := r.ensure("my-shop", kind), r.ensure("blog", kind)
	app := &spec.AppDatabase{Name: "app", Password: recipePassword}
	for _, db := range []*spec.AppDatabase{shop, blog, app} {
		r.own(db, "create table t (n int); insert into t values (1);", "")
		for _, other := range []string{shop.Name, blog.Name, "app", "mysql", "postgres", "template1"} {
			if other != db.Name && r.client(db, other).tell(ctx, "select 1;") == nil {
				t.Errorf("%s enters %s", db.Name, other)
			}
		}
	}
	if again := r.ensure("my-shop", kind); *again != *shop {
		t.Errorf("%+v after %+v", again, shop)
	}
	r.losesADatabase()
	r.own(shop, rich, "")
	r.snapshot("before")
	late := r.ensure("late", kind)
	for _, db := range []*spec.AppDatabase{shop, blog, app, late} {
		r.own(db, "create table newer (n int); insert into newer values (2);", "")
	}
	r.own(shop, "update t set n = 2;", "")

	_, err := r.Prepare(ctx, late, "before", false)
	refused(t, err, "made after that snapshot")
	_, err = r.Prepare(ctx, shop, "gone", false)
	refused(t, err, "is unchanged")
	r.isClean()

	discarded := r.prepare(shop, "before")
	check(t, r.Discard(ctx, shop))
	refused(t, discarded.Switch(ctx), "another restore")
	abandoned := r.prepare(shop, "before")
	r.own(shop, "select n from t;", "2")
	restore := r.prepare(shop, "before")
	refused(t, abandoned.Switch(ctx), "another restore")
	bystander, forgotten := r.session(blog), r.session(shop)
	check(t, restore.Switch(ctx))
	incomplete := fsutil.Restoring + filepath.Base(scratchPrefix(r.server.Dir, shop.Name)) + "of-a-dead-leader"
	check(t, os.MkdirAll(filepath.Join(r.Mount, incomplete, "base"), 0o700))
	check(t, r.Discard(ctx, shop))
	r.isClean()
	if !bystander() || forgotten() {
		t.Error("a restore must end the sessions of its own database, and only those")
	}
	r.snapshot("after")
	r.own(shop, "select n from t; create table newer (n int);", "1")
	r.own(shop, proof, want)
	for _, db := range []*spec.AppDatabase{blog, app, late} {
		r.own(db, "select n from newer;", "2")
	}
	if r.client(blog, shop.Name).tell(ctx, "select 1;") == nil {
		t.Error("the restored database is open to others")
	}
	r.copiesADatabase(shop, proof, want)
	if out, _ := exec.Command("grep", "-rlF", shop.Password, r.server.Dir).Output(); len(out) > 0 {
		t.Errorf("the password is in %s", out)
	}
	return shop
}

// copiesADatabase fills another application's from the snapshot of shop's.
func (r *rig) copiesADatabase(shop *spec.AppDatabase, proof, want string) {
	ctx := r.t.Context()
	staging, err := r.EnsureBeside(ctx, "staging", shop)
	check(r.t, err)
	check(r.t, r.Fill(ctx, staging, shop, "before"))
	r.isClean()
	guestIsLeftOut := strings.NewReplacer("7 3 t", "7 3 f")
	r.own(staging, proof, guestIsLeftOut.Replace(want))
	r.own(staging, "update t set n = n + 8; select n from t;", "9")
	r.own(shop, "select n from t;", "1")
	if r.client(staging, shop.Name).tell(ctx, "select 1;") == nil || r.client(shop, staging.Name).tell(ctx, "select 1;") == nil {
		r.t.Error("a copy and its original are open to each other")
	}
}

// losesADatabase leaves the server as one that was added again on an empty directory.
func (r *rig) losesADatabase() {
	db := r.ensure("lost", r.server.Name)
	r.gets(r.admin(""), "drop database "+db.Name+"; drop user "+db.Name+";", "")
	var err error
	for range 2 { // a refusal makes none either
		_, err = r.Ensure(r.t.Context(), "lost", r.server.Name)
		refused(r.t, err, "no longer has the database "+db.Name+". Restore it")
	}
	_, advice, _ := strings.Cut(err.Error(), "echo '")
	create, _, _ := strings.Cut(advice, "' | honeyant app exec "+r.server.Dir)
	r.gets(r.admin(""), create, "")
	r.own(r.ensure("lost", r.server.Name), "create table t (n int);", "")
}

// session connects, and returns a function that ends the session and reports whether it lived.
func (r *rig) session(db *spec.AppDatabase) (lived func() bool) {
	client := r.client(db, db.Name)
	if r.server.Name == "mariadb" {
		client = client.with("--unbuffered", "--skip-reconnect")
	}
	cmd := client.command(r.t.Context(), new(lastWords))
	in, _ := cmd.StdinPipe()
	out, _ := cmd.StdoutPipe()
	check(r.t, cmd.Start())
	_, _ = in.Write([]byte("select 1;\n"))
	_, err := out.Read(make([]byte, 1))
	check(r.t, err)
	return func() bool {
		_, _ = in.Write([]byte("select 1;\n"))
		in.Close()
		return cmd.Wait() == nil
	}
}

func TestPostgreSQLApplications(t *testing.T) {
	r := newRig(t, "postgres", "psql")
	if r == nil {
		return
	}
	ctx := t.Context()
	// A server that was made by hand may let everybody in.
	rules, err := os.ReadFile(r.server.Dir + "/data/pg_hba.conf")
	check(t, err)
	check(t, os.WriteFile(r.server.Dir+"/data/pg_hba.conf", append([]byte("host all all all scram-sha-256\n"), rules...), 0o600))
	r.gets(r.admin(""), "revoke all on database postgres, template1 from public;", "")
	db := r.ensure("my-shop", "postgres")
	r.gets(r.admin(db.Name), "create extension pg_buffercache schema public; create role reader; grant connect on database "+db.Name+" to reader;", "")
	shop := r.story(`create extension citext; create schema "a b";
		create table "a b".u (id serial, s citext); insert into "a b".u (s) values ('Bée');
		create function who() returns name language sql as 'select current_user';
		create materialized view loader as select who();
		create table hidden (n int); insert into hidden values (7); alter table hidden enable row level security, force row level security;
		alter database `+db.Name+` set search_path = "a b", public;`,
		`insert into u (s) values ('x') returning id > 1; select s from u where s = 'bée'; select who = current_user from loader;
		alter table hidden disable row level security; select n from hidden;
		select count(*) from pg_extension; select has_database_privilege('reader', current_database(), 'connect');`, "t Bée t 7 3 t")
	r.gets(r.admin(""), "select count(*) from pg_database where datname like '%.%';", "0")

	// A database that has gone comes back, but no scratch server follows a link.
	r.gets(r.admin(""), "drop database "+shop.Name+";", "")
	r.restore(shop, "before")
	r.own(shop, "select n from t;", "1")
	check(t, os.Symlink(t.TempDir(), r.snapshots+"/before/data/pg_tblspc/1"))
	_, err = r.Prepare(ctx, shop, "before", false)
	refused(t, err, "leads out of the snapshot")
}

func TestMariaDBApplications(t *testing.T) {
	r := newRig(t, "mariadb", "mariadb")
	if r == nil {
		return
	}
	ctx := t.Context()
	check(t, os.WriteFile(r.server.Dir+"/my.cnf", []byte("[mariadbd]\ninnodb_log_file_size = 32M\ncharacter_set_server = utf8mb4\n"+
		"log_bin = binlog\nsync_binlog = 1\nlog_bin_trust_function_creators = 1\nmax_allowed_packet = 1M\n"), 0o600))
	table, err := os.CreateTemp("/tmp", "#sql-bystander-") // as a running server has them
	check(t, err)
	check(t, table.Close())
	t.Cleanup(func() { check(t, os.Remove(table.Name())) })
	r.snapshot("empty")
	shop := r.story(`create table u (id int auto_increment primary key, s text, b longblob);
		insert into u (s, b) values ('Bée 🐝', repeat(0x00, 900000));
		create table child (id int, foreign key (id) references u (id)); insert into child values (1);
		create view v as select s from u where id = 1;
		create trigger g before insert on u for each row set new.s = 'set';
		create function f() returns int deterministic return 7;
		create event e on schedule every 1 day do delete from child;
		alter database collate utf8mb4_bin;`,
		`insert into u (s) values ('x'); select id, s, length(b) from u order by id; select * from v; select f();
		select count(*) from information_schema.events; select @@collation_database, @@max_allowed_packet;`,
		"1 Bée 🐝 900000 2 set NULL Bée 🐝 7 1 utf8mb4_bin 1048576")
	similar := strings.Replace(shop.Name, "_", "x", 1)
	refused(t, r.client(shop, shop.Name).tell(ctx, "create database "+similar+";"), "denied")

	// A switch that stops in its load locks the application out, also after a crash.
	restore := r.prepare(shop, "before")
	dump := scratchPrefix(r.server.Dir, shop.Name) + restore.attempt + "/" + shop.Name + ".dump"
	whole, err := os.ReadFile(dump)
	check(t, err)
	check(t, os.WriteFile(dump, []byte("create table t (n int);\n\\! touch "+r.Mount+"/shell\n;"), 0o600))
	refused(t, restore.Switch(ctx), "cannot log in")
	if _, err := os.Stat(r.Mount + "/shell"); err == nil {
		t.Error("a dump has run a command")
	}
	check(t, os.WriteFile(r.server.Dir+"/"+shop.Name+".loading", whole, 0o600))
	r.snapshot("halfway")
	refused(t, r.client(shop, shop.Name).tell(ctx, "select 1;"), "denied")
	r.ensure("my-shop", "mariadb")
	r.own(shop, "select n from t; update t set n = 3;", "1")
	r.restore(shop, "halfway")
	r.own(shop, "select n from t; update t set n = 4;", "1")
	r.isClean()

	// A dump that comes back after its load is not loaded again, here or on a later snapshot.
	check(t, os.WriteFile(r.server.Dir+"/"+shop.Name+".loading", whole, 0o600))
	r.snapshot("stale")
	r.ensure("my-shop", "mariadb")
	r.own(shop, "select n from t; update t set n = 5;", "4")
	r.isClean()
	r.restore(shop, "stale")
	r.own(shop, "select n from t;", "4")

	// What only the administrator could load is found before anything is dropped.
	r.gets(r.admin(shop.Name), "create trigger h before delete on t for each row set @x = 1;", "")
	r.snapshot("foreign")
	_, err = r.Prepare(ctx, shop, "foreign", false)
	refused(t, err, "SET USER")
	r.own(shop, "select n from t;", "4")
}
