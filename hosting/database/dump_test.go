package database

import (
	"archive/zip"
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding/unicode"

	"github.com/honeyant/honeyant/api/spec"
)

// The tests with servers run as a user who may not reach the checkout.
//
//go:embed testdata/dumps testdata/types.*
var testdata embed.FS

// realDumps were written by testdata/dumps/make.sh.
var realDumps = map[string][]string{
	"mariadb": {"mysqldump-8.sql", "mysqldump-8-databases.sql", "mariadb-dump.sql", "mariadb-dump.sql.bz2",
		"phpmyadmin.sql", "phpmyadmin-server.sql", "adminer-mysql.sql"},
	"postgres": {"pg_dump-18.sql", "pg_dump-18-clean.sql", "pg_dump-18-create.sql", "pg_dump-18.custom",
		"pg_dump-18.tar.gz", "pg_dump-15.custom", "adminer-postgres.sql"},
}

func sample(t *testing.T, name string) string {
	text, err := testdata.ReadFile("testdata/" + name)
	check(t, err)
	return string(text)
}

func translated(t *testing.T, recipe, dump string) (string, *dumpAccount, error) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var sql strings.Builder
	account := &dumpAccount{recipe: recipe}
	err := translateDump(ctx, &sql, strings.NewReader(dump), account, tableSummary{Version: "10.11.6-MariaDB", Roles: []string{"guest"}})
	return sql.String(), account, err
}

func TestNoCutDumpPassesAsWhole(t *testing.T) {
	t.Parallel()
	for recipe, names := range realDumps {
		for _, name := range names {
			dump := sample(t, "dumps/"+name)
			whole, account, err := translated(t, recipe, dump)
			if err != nil || account.unmarked {
				t.Fatalf("%s: %+v, %v", name, account, err)
			}
			last := strings.LastIndex(whole, ";")
			for cut := range len(dump) {
				if cut%499 != 0 && dump[cut-1] != ';' {
					continue
				}
				sql, account, err := translated(t, recipe, dump[:cut])
				if err == nil && !account.unmarked && !strings.HasPrefix(sql, whole[:last]) && !strings.HasSuffix(sql, advanceSequences) {
					t.Errorf("%s passes with %d of %d bytes", name, cut, len(dump))
				}
				if err == nil && name == "adminer-postgres.sql" && cut < strings.LastIndex(dump, "\n-- 2") {
					t.Errorf("%s passes with %d of %d bytes", name, cut, len(dump))
				}
			}
		}
	}
}

func TestADamagedArchiveIsRefused(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"pg_dump-15.custom", "pg_dump-18.custom"} {
		dump := sample(t, "dumps/"+name)
		_, _, err := translated(t, "postgres", dump+dump)
		refused(t, err, "is damaged")

		rest := strings.NewReader(dump)
		header := &archive{in: bufio.NewReader(rest)}
		header.readHeader()
		count := len(dump) - rest.Len() - header.in.Buffered() + 1 // its lowest byte
		for n := range dump[count] {
			_, _, err := translated(t, "postgres", dump[:count]+string([]byte{n})+dump[count+1:])
			refused(t, err, "is damaged")
		}

		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		check(t, errors.Join(writeText(w, dump), w.Close()))
		_, _, err = translated(t, "postgres", packed.String())
		check(t, err)
		packed.Bytes()[packed.Len()-8]++
		_, _, err = translated(t, "postgres", packed.String())
		refused(t, err, "invalid checksum")
	}
}

func TestPackedDumpsAndUTF16AreRead(t *testing.T) {
	const sql = "insert into t values ('Zoë 🐜');\n"
	const raw = sql + "insert into t values ('\xff\x00\x80');\n"
	pack := func(writer func(io.Writer) (io.Writer, io.Closer)) string {
		var packed bytes.Buffer
		w, end := writer(&packed)
		check(t, writeText(w, raw))
		check(t, end.Close())
		return packed.String()
	}
	packed := []string{
		pack(func(to io.Writer) (io.Writer, io.Closer) { w := gzip.NewWriter(to); return w, w }),
		pack(func(to io.Writer) (io.Writer, io.Closer) { w, _ := zstd.NewWriter(to); return w, w }),
		pack(func(to io.Writer) (io.Writer, io.Closer) {
			archive := zip.NewWriter(to)
			w, _ := archive.Create("shop.sql")
			return w, archive
		}),
	}
	if _, err := exec.LookPath("xz"); err == nil {
		var out strings.Builder
		check(t, tool{line: []string{"xz"}}.run(t.Context(), strings.NewReader(raw), &out))
		packed = append(packed, out.String())
	}
	want := map[string]string{raw: raw, "\xef\xbb\xbf" + raw: raw}
	for _, dump := range packed {
		want[dump] = raw
		if _, _, err := translated(t, "mariadb", dump[:len(dump)-1]); err == nil {
			t.Errorf("%q passes without its last byte", dump)
		}
	}
	for _, order := range []unicode.Endianness{unicode.LittleEndian, unicode.BigEndian} {
		dump, err := unicode.UTF16(order, unicode.UseBOM).NewEncoder().String(sql)
		check(t, err)
		want[dump] = sql
	}
	for dump, want := range want {
		if got, _, err := translated(t, "mariadb", dump); got != want || err != nil {
			t.Errorf("%q became %q, %v", dump, got, err)
		}
	}
}

func TestOnlyStatementsAreTranslated(t *testing.T) {
	long := strings.Repeat("x", 3*flushBytes)
	for _, c := range []struct{ recipe, dump, want string }{ // "" is the dump itself
		{"mariadb", "insert into t values ('" + long + "\\';\nuse x;', \"a;use x;\"), ('" + long + "'';use x;');\n", ""},
		{"mariadb", "/* it's; use x; */ # it's\nselect 1--1;\nselect `a;use x;`;", ""},
		{"mariadb", "create table t (s text default 'collate utf8mb4_0900_bin', utf8mb4_0900_bin int);", ""},
		{"mariadb", "DELIMITER $$\ncreate procedure p() begin set a = 1;\nset sql_log_bin = 0; end$$\nDELIMITER ;\nuse\nx;",
			"DELIMITER $$\ncreate procedure p() begin set a = 1;\nset sql_log_bin = 0; end$$\nDELIMITER ;\n\n"},
		{"mariadb", "set sql_mode = 'NO_BACKSLASH_ESCAPES'; select '\\', ';use x;';", ""},
		{"mariadb", "create or replace definer='a b'@'%' view v as select 1;", "create or replace  view v as select 1;"},
		{"mariadb", "/*!50003 ALTER DATABASE `x` COLLATE utf8mb4_0900_bin */ ;", "/*!50003 ALTER DATABASE  COLLATE utf8mb4_nopad_bin */ ;"},
		{"postgres", "insert into t values ('" + long + "\\', E'\\';grant a to b;', $x$ $$;grant a to b;$x$, a$b$, date'\\');", ""},
		{"postgres", "copy t from stdin;\r\n'\r\n" + long + "\\.\r\ngrant a to b;\r\n\\.\r\ngrant a to b;",
			"copy t from stdin;\r\n'\r\n" + long + "\\.\r\ngrant a to b;\r\n\\.\r\n"},
		{"postgres", "/* /* */ ;grant a to b; */ select \"';\", 1; grant all on t to guest; revoke all on t from PUBLIC;", ""},
		{"postgres", "drop table t; alter table t rename owner to keeper; alter table t add n numeric(9, 2), owner to current_user;", ""},
		{"postgres", "alter function f(a int, b char(1)) owner to x;alter table \"a, (\" owner to x;select 1;", "select 1;"},
		{"postgres", "alter table t\nowner to \"a b\";select 1;", "\nselect 1;"},
	} {
		if c.want == "" {
			c.want = c.dump
		}
		if got, _, err := translated(t, c.recipe, c.dump); got != c.want || err != nil {
			t.Errorf("%.200q became %.200q, %v", c.dump, got, err)
		}
	}
}

func TestDumpsThatAreRefused(t *testing.T) {
	mariaDB := sample(t, "dumps/mariadb-dump.sql")
	for _, c := range [][3]string{
		{"mariadb", "use a; use b;", "several databases"},
		{"mariadb", "\xff\xfe'\x00\x00\xd8'\x00;\x00", "has lost bytes"},
		{"mariadb", "-- only a comment\n", "is empty"},
		{"mariadb", mariaDB[:strings.Index(mariaDB, "UNLOCK")] + mariaDB, "cut short"},
		{"mariadb", sample(t, "dumps/pg_dump-18.custom"), "has --db mariadb"},
		{"mariadb", "-- phpMyAdmin SQL Dump\n-- Error reading data for table shop.t: #1064\n", "not exported everything"},
		{"postgres", "--\n-- PostgreSQL database cluster dump\n", "pg_dumpall"},
		{"postgres", "copy t from stdin;\n1\n", "cut short"},
		{"postgres", "\\restrict key\nselect 1 \\gset\n", "a command for psql"},
		{"postgres", "PGDMP\x01\x63\x00\x04\x08\x01", "pg_restore -f"},
	} {
		_, _, err := translated(t, c[0], c[1])
		refused(t, err, c[2])
	}
}

// bring loads a dump, and returns what it has said.
func (r *rig) bring(db *spec.AppDatabase, dump string) *Loaded {
	r.t.Helper()
	r.Feed = func(ctx context.Context, _ string, sql io.Reader) error {
		return r.client(db, db.Name+".new").run(ctx, sql, nil)
	}
	loaded, err := r.Load(r.t.Context(), "any", db, strings.NewReader(dump))
	check(r.t, err)
	check(r.t, loaded.Switch(r.t.Context()))
	check(r.t, r.Discard(r.t.Context(), db))
	return loaded
}

// takesRealDumps expects the rows that testdata/dumps/shop.* have inserted.
func (r *rig) takesRealDumps(proof, second, want string, more func(name string, db *spec.AppDatabase, changes string)) {
	db := r.ensure("moved", r.server.Name)
	for _, name := range realDumps[r.server.Name] {
		r.t.Log(name)
		loaded := r.bring(db, sample(r.t, "dumps/"+name))
		if len(loaded.Doubts) > 0 {
			r.t.Errorf("%s: %q", name, loaded.Doubts)
		}
		r.own(db, proof, fmt.Sprintf("%x 00ff270a0d5c1a80 %x - %s", "Zoë 🐜", second, want))
		more(name, db, strings.Join(loaded.Changes, "\n"))
	}
	doubts := r.bring(db, "create table customers (n int);").Doubts
	if len(doubts) != 2 || !strings.Contains(doubts[0], "may be cut short") || !strings.HasSuffix(strings.ReplaceAll(doubts[1], "public.", ""), "gone: orders.") {
		r.t.Errorf("%q", doubts)
	}
}

func (r *rig) takesDumpsOfMySQL() {
	r.takesRealDumps(`insert into orders (customer, price) values (1, 1);
		select lower(hex(name)), ifnull(lower(hex(photo)), '-') from customers order by id; select max(id), sum(price) from orders; select count(*) from names;`,
		"it's \\;\nUSE `other`;\nCREATE DEFINER=`a`@`b` VIEW utf8mb4_0900_ai_ci\n-- Dump completed", "3 21.99 2",
		func(name string, _ *spec.AppDatabase, changes string) {
			if !strings.Contains(changes, "DEFINER") || strings.HasPrefix(name, "mysqldump") != strings.Contains(changes, "utf8mb4_0900_ai_ci") {
				r.t.Errorf("%s: %s", name, changes)
			}
		})
}

func (r *rig) takesDumpsOfPostgreSQL() {
	r.takesRealDumps(`insert into orders (customer, price) values (1, 7);
		select encode(convert_to(name, 'UTF8'), 'hex'), coalesce(encode(photo, 'hex'), '-') from customers order by id; select max(id), sum(price) from orders;`,
		"it's \\;\nALTER TABLE customers OWNER TO x;\n\\connect other\n\\.\n-- PostgreSQL database dump complete", "3 21.99",
		func(name string, db *spec.AppDatabase, changes string) {
			if slices.Contains([]string{"adminer-postgres.sql", "pg_dump-18-clean.sql"}, name) { // they lack the large object
				return
			}
			r.own(db, "select seven(), lo_get(4711);", `7 \x00ff27`)
			if !strings.Contains(changes, `"reader"`) || !strings.Contains(changes, "pg_stat_statements") {
				r.t.Errorf("%s: %s", name, changes)
			}
		})
}
