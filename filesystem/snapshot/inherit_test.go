package snapshot_test

import (
	"errors"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/meta"
)

func TestRestoredPoliciesInheritWhatTheyDidNotName(t *testing.T) {
	runAs(t, false, func(t *testing.T, r *rig) {
		set := func(dir honeyant.Ino, zone string, named meta.Naming) {
			r.do(&meta.SetPolicy{Volume: vol, Ino: dir, Policy: honeyant.Policy{Copies: 3, Far: honeyant.FarPlace{Zone: zone}}, Named: named})
		}
		r.ok(errors.Join(r.a.Mkdir("d"), r.a.Mkdir("d/off")))
		save(t, r.a, "d/off/f", pattern(100, 1))
		set(honeyant.RootIno, "osaka", 0)
		set(r.stat("d").Ino, "", meta.NamingTold)
		set(r.stat("d/off").Ino, "", meta.NamingTold|meta.NamesFar)
		r.create("d", "one")
		removeAll(t, r.a, "d")
		set(honeyant.RootIno, "quito", 0)
		r.brings(snapshot.Wanted{Path: "d"}, honeyant.Other)
		for dir, zone := range map[string]string{"d": "quito", "d/off": ""} {
			p, err := meta.Do(t.Context(), r.c.Leader.Direct(), &meta.GetPolicy{Volume: vol, Ino: r.stat(dir).Ino})
			if err != nil || p.At != r.stat(dir).Ino || p.Policy.Far.Zone != zone {
				t.Errorf("%s: %+v, %v", dir, p, err)
			}
		}
	})
}
