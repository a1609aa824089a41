package snapshot_test

import (
	"errors"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

func TestReplacingADirectoryKeepsItsQuota(t *testing.T) {
	run(t, func(t *testing.T, r *rig) {
		r.ok(r.a.Mkdir("d"))
		save(t, r.a, "d/f", pattern(100, 1))
		a, err := r.b.Stat("d")
		r.ok(err)
		_, err = r.c.Leader.Direct().Do(t.Context(), &meta.SetQuota{Volume: honeyant.MainVolume, Ino: a.Ino, Limit: record.Amount{Files: 1}})
		r.ok(err)
		r.create("d", "one")
		if got, err := r.restore(snapshot.Wanted{Path: "d", Name: "one", Replace: true}); err != nil || got.Error != "" {
			t.Fatalf("%+v, %v", got, err)
		}
		time.Sleep(time.Second)
		if err := r.a.Mkdir("d/more"); !errors.Is(err, honeyant.Quota) {
			t.Errorf("a second file: %v", err)
		}
	})
}
