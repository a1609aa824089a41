package trash_test

import (
	"testing"

	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
)

func TestVersionsLeaveBeforeDeletions(t *testing.T) {
	r := newBare(t, wire.Newest, nil)
	r.make("/d/", "/d/letter", "/db", "/dump")
	r.remove("/d", 0)
	r.remove("/db", 0)
	r.make("/d/", "/d/letter", "/db")
	for range 40 {
		r.make("/new")
		r.rename("/new", "/dump")
	}
	_, err := r.Do(t.Context(), &meta.Reap{Volume: r.Volume})
	r.ok(err)
	r.pass(0)
	keep := func(entries uint64) (letters, db, dumps uint64) {
		for r.o.MaxFiles = 50; r.list("/").Files > entries; r.o.MaxFiles-- {
			r.lead(r.o)
		}
		return r.list("/d").Files, r.list("/db").Files, r.list("/dump").Files
	}
	if letters, db, dumps := keep(10); letters != 2 || db != 1 || dumps == 0 {
		t.Errorf("older versions go first: %d, %d and %d are left", letters, db, dumps)
	}
	if letters, db, dumps := keep(2); letters != 2 {
		t.Errorf("then the last ones: %d, %d and %d are left", letters, db, dumps)
	}
}
