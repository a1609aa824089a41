package release

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

const (
	sqlite = "SQLite format 3\x00"
	wal    = "\x37\x7f\x06\x82\x00"
)

func TestADatabaseStaysAlthoughItsMainFileIsUntouched(t *testing.T) {
	for kind, main := range map[string]string{"plain": sqlite, "encrypted": "noise"} {
		t.Run(kind, func(t *testing.T) {
			r := newRig(t)
			first := r.keep(r.list(files{"index": "1", "var/orders": main}))
			r.install(first)
			r.write(files{"var/orders-wal": wal + "orders"})
			live := files{"var/orders": main, "var/orders-wal": wal + "orders"}
			for _, next := range []files{{}, {"var/orders": main + "test"}, {"var/orders": main, "var/orders-wal": wal + "test", "var/orders-journal": "test"}} {
				next["index"], live["index"] = "2", "2"
				r.deploy(next)
				r.has(live)
			}
			r.deploy(files{"index": "2", "var": "a file"}, "var")
			r.has(live)
			r.install(first)
			live["index"] = "1"
			r.has(live)
		})
	}
}

func TestNoSideFileJoinsALiveDatabase(t *testing.T) {
	r := newRig(t)
	r.deploy(files{"shop.db": sqlite})
	r.write(files{"shop.db": sqlite + "orders"})
	r.deploy(files{"shop.db": sqlite, "shop.db-wal": wal + "test", "shop.db-shm": "index"})
	r.has(files{"shop.db": sqlite + "orders"})
}

func TestADatabaseThatAppearsBeforeTheStopIsFound(t *testing.T) {
	r := newRig(t)
	r.deploy(files{"index": "1"})
	sum := r.keep(r.list(files{"index": "2", "shop.db": sqlite + "test", "shop.db-wal": wal + "test"}))
	r.ok(r.Prepare(t.Context(), sum))
	r.write(files{"shop.db": sqlite + "orders"})
	r.install(sum)
	r.has(files{"index": "2", "shop.db": sqlite + "orders"})
}

func TestADatabaseThatAJobMakesDuringTheInstallIsFound(t *testing.T) {
	r := newRig(t)
	r.step = sync.OnceValue(func() error {
		r.write(files{"shop.db": sqlite + "orders"})
		return nil
	})
	r.install(r.keep(r.list(files{"shop.db": sqlite + "test", "shop.db-wal": wal + "test"})), "shop.db", "shop.db-wal")
	r.has(files{"shop.db": sqlite + "orders"})
}

func TestTheDirectoryOfADatabaseServerIsOneThing(t *testing.T) {
	r := newRig(t)
	r.deploy(files{"pg/PG_VERSION": "15", "pg/base/1": "a", "pg/base/2": "b"})
	r.deploy(files{"pg/PG_VERSION": "15", "pg/base/1": "test", "pg/base/3": "test"})
	r.deploy(files{"index": "1"})
	r.has(files{"index": "1", "pg/PG_VERSION": "15", "pg/base/1": "a", "pg/base/2": "b"})
}

func TestTextIsNoDatabase(t *testing.T) {
	r := newRig(t)
	r.deploy(files{"a.db": "1", "a.js": "import {DUCKDB} from 'x'", "b": "REDIS001=on", "to": "->db", "db": sqlite})
	next := files{"a.db": "2", "a.js": "2", "b": "2", "to": "->b", "db": sqlite}
	r.deploy(next)
	r.has(next)
}

func TestNamedDataComeOnlyWhereThereAreNone(t *testing.T) {
	r := newRig(t)
	r.Roles.Data = []string{"public/uploads", "secret.bin"}
	live := files{"public/uploads/a": "1", "public/uploads/b": "1", "secret.bin": "1"}
	r.deploy(live)
	r.write(files{".private": "/"})
	live[".private/key"] = "1"
	r.deploy(live)
	r.deploy(files{"public/uploads/a": "2", "public/uploads/c": "2", "secret.bin": "2", "secret.bin-wal": "2", ".private/a": "2"})
	r.has(live)
	r.deploy(files{"public": "a file"}, "public")
	r.has(live)
}

func TestADatabaseThatIsCodeIsReplacedOnlyWhileNobodyHasWritten(t *testing.T) {
	for name, roles := range map[string]spec.PathRoles{"geo.db": {Code: []string{"geo.db"}}, "vendor/geo.db": {}, "index.db": {Static: true}} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.Roles = roles
			r.deploy(files{name: sqlite + "1"})
			r.write(files{name + "-wal": "", name + "-shm": "a reader"})
			second := r.keep(r.list(files{name: sqlite + "2"}))
			r.install(second)
			r.ok(r.Dir.Remove(name + "-shm"))
			r.write(files{name + "-wal": wal + "rows"})
			written := files{name: sqlite + "2", name + "-wal": wal + "rows"}
			r.has(written)

			m := r.list(files{name: sqlite + "3"})
			conflicts, err := r.Conflicts(m)
			if err != nil || !slices.Equal(conflicts, slices.Sorted(maps.Keys(written))) {
				t.Fatalf("%q, %v", conflicts, err)
			}
			r.replace(m, second, conflicts...)
			third := r.keep(m)
			r.install(third)
			r.has(files{name: sqlite + "3"})
			r.install(second)
			r.has(written)

			r.write(files{name + "-wal": wal + "more rows"})
			r.install(third, conflicts...)
			r.deploy(files{"index": "1"})
			r.has(files{"index": "1", name: sqlite + "2", name + "-wal": wal + "more rows"})
		})
	}
}

func TestADatabaseArrivesWholeAfterACutAtAnyStep(t *testing.T) {
	cut := errors.New("the power has failed")
	moved := files{"shop.db": sqlite, "shop.db-wal": wal + "orders", "shop.db-journal": "kept"}
	for allowed := range len(moved) {
		r := newRig(t)
		sum := r.keep(r.list(moved))
		var steps atomic.Int64
		r.step = func() error {
			if steps.Add(1) > int64(allowed) {
				return cut
			}
			return nil
		}
		if _, err := r.Install(t.Context(), sum); err != cut {
			t.Fatal(err)
		}
		r.step = nil
		r.install(sum)
		r.has(moved)
		r.deploy(files{"shop.db": sqlite + "test"})
		r.has(moved)
	}
}

func TestAProjectsEnvFileReplacesItsStandIn(t *testing.T) {
	r := newRig(t)
	m := r.list(files{"real": "A=1"})
	r.write(files{".env": source.EnvFileHead + "A\n"})
	m.Entries[0].Path = ".env"
	r.install(r.keep(m))
	r.has(files{".env": "A=1"})
}
