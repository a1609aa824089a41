package snapshot_test

import (
	"fmt"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/meta"
)

func TestMoreXattrsThanFitInAnOperation(t *testing.T) {
	const count = meta.MaxOpSize/honeyant.MaxXattr + 1
	run(t, func(t *testing.T, r *rig) {
		leader := r.c.Leader.Direct()
		r.ok(r.a.Mkdir("d"))
		save(t, r.a, "d/f", pattern(100, 1))
		for _, name := range []string{"d", "d/f"} {
			a, err := r.b.Stat(name)
			r.ok(err)
			for n := range count {
				_, err := leader.Do(t.Context(), &meta.SetXattr{Volume: honeyant.MainVolume, Ino: a.Ino, Name: fmt.Sprint("user.", n), Value: pattern(honeyant.MaxXattr, n)})
				r.ok(err)
			}
		}
		r.create("d", "one")
		if got, err := r.restore(snapshot.Wanted{Path: "d", Name: "one", To: "back"}); err != nil || got.Error != "" {
			t.Fatalf("%+v, %v", got, err)
		}
		for _, name := range []string{"back", "back/f"} {
			a, err := r.b.Stat(name)
			r.ok(err)
			list, err := meta.Do(t.Context(), leader, &meta.ListXattr{Volume: honeyant.MainVolume, Ino: a.Ino})
			r.ok(err)
			if len(list.Names) != count {
				t.Errorf("%s has %q", name, list.Names)
			}
		}
	})
}
