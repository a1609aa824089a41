package trash_test

import (
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/meta"
)

func TestRestoredPoliciesInheritWhatTheyDidNotName(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		set := func(dir honeyant.Ino, zone string, named meta.Naming) {
			r.do(&meta.SetPolicy{Volume: r.Volume, Ino: dir, Policy: honeyant.Policy{Copies: 3, Far: honeyant.FarPlace{Zone: zone}}, Named: named})
		}
		r.ok(r.a.Mkdir("d"), r.a.Mkdir("d/off"))
		set(honeyant.RootIno, "osaka", 0)
		set(r.stat("d").Ino, "", meta.NamingTold)
		set(r.stat("d/off").Ino, "", meta.NamingTold|meta.NamesFar)
		r.add("d/off/f", large, true)
		r.remove("d/off/f", "d/off", "d")
		r.paths()
		set(honeyant.RootIno, "quito", 0)
		r.restore(trash.Wanted{Path: "d"})
		for dir, zone := range map[string]string{"d": "quito", "d/off": ""} {
			p, err := meta.Do(t.Context(), r.Meta, &meta.GetPolicy{Volume: r.Volume, Ino: r.stat(dir).Ino})
			if err != nil || p.At != r.stat(dir).Ino || p.Policy.Far.Zone != zone {
				t.Errorf("%s: %+v, %v", dir, p, err)
			}
		}
	})
}
