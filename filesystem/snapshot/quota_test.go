package snapshot_test

import (
	"errors"
	"slices"
	"strings"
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

func TestReplacingRevivesNoSettingThatWasRemoved(t *testing.T) {
	runAs(t, false, func(t *testing.T, r *rig) {
		dirs := []string{"d", "d/same", "d/anew", "d/gone"}
		for _, dir := range dirs {
			r.ok(r.a.Mkdir(dir))
			save(t, r.a, dir+"/f", pattern(100, 1))
			r.do(&meta.SetPolicy{Volume: vol, Ino: r.stat(dir).Ino, Policy: honeyant.Policy{Copies: 3}})
			r.do(&meta.SetQuota{Volume: vol, Ino: r.stat(dir).Ino, Limit: record.Amount{Files: 100}})
		}
		r.create("d", "one")
		for _, dir := range dirs[:2] {
			r.do(&meta.SetPolicy{Volume: vol, Ino: r.stat(dir).Ino, Remove: true})
			r.do(&meta.SetQuota{Volume: vol, Ino: r.stat(dir).Ino})
		}
		removeAll(t, r.a, "d/gone")
		removeAll(t, r.a, "d/anew")
		r.ok(r.a.Mkdir("d/anew"))
		notes := r.brings(snapshot.Wanted{Path: "d", Replace: true}, honeyant.Other).Notes
		if len(notes) != 2 || !strings.Contains(notes[0], `policy is to apply again to "/d/anew".`) || !strings.Contains(notes[1], `quota does not return to "/d/anew".`) {
			t.Errorf("the restore says %q", notes)
		}

		quotas, err := meta.Do(t.Context(), r.c.Leader.Direct(), &meta.GetQuotas{Volume: vol})
		r.ok(err)
		for _, dir := range dirs {
			ino := r.stat(dir).Ino
			p, err := meta.Do(t.Context(), r.c.Leader.Direct(), &meta.GetPolicy{Volume: vol, Ino: ino})
			r.ok(err)
			if hasPolicy := p.Policy.Copies == 3; hasPolicy != (dir == "d/anew" || dir == "d/gone") {
				t.Errorf("%s has %d copies", dir, p.Policy.Copies)
			}
			hasQuota := slices.ContainsFunc(quotas.Quotas, func(q meta.QuotaState) bool { return q.Dir == ino })
			if hasQuota != (dir == "d/gone") {
				t.Errorf("%s has a quota: %t", dir, hasQuota)
			}
		}
	})
}
