package vfs_test

import (
	"fmt"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

func markAsVolume(t *testing.T, v *vfs.Volume, dir honeyant.Ino) error {
	if err := v.SetXattr(t.Context(), &meta.SetXattr{Ino: dir, Name: volumes.Marker, Value: []byte("{}")}); err != nil {
		return err
	}
	return v.Publish(t.Context(), dir)
}

func TestNobodyStagesInAContainersVolume(t *testing.T) {
	withQuota(t, record.Amount{Bytes: 300_000}, func(r *quotaRig) {
		r.want(nil, markAsVolume(r.t, r.v[0], r.q))
		r.want(nil, r.fs[0].Mkdir("q/below"))
		r.want(honeyant.Quota, r.stage("q/below/.honeyant-dav-1", 400_000))
	})
}

func TestIdleVolumesDoNotPileUpAsTrees(t *testing.T) {
	withClaimants(t, func(t *testing.T, a, b claimant) {
		use := func(name string) {
			a.ok(a.Mkdir(name))
			a.ok(markAsVolume(t, a.v, a.ino(name)), a.take(name, false))
		}
		a.ok(a.take("db", false), a.release("db"))
		use("running")
		use("taken")
		a.ok(b.take("taken", true), b.release("taken"))
		for n := range 220 {
			name := fmt.Sprint("v", n)
			use(name)
			a.put(name + "/f")
			a.ok(a.release(name))
		}
		all, err := meta.Do(t.Context(), b.s, &meta.ListOwners{Volume: honeyant.MainVolume})
		a.ok(err)
		if len(all.Owners) != 203 {
			t.Errorf("%d trees, want 203", len(all.Owners))
		}
		for name, stays := range map[string]bool{"db": true, "running": true, "taken": true, "v0": false, "v219": true} {
			if has := all.ByDir(a.ino(name)).ID != 0; has != stays {
				t.Errorf("%s has a tree: %t", name, has)
			}
		}
		b.ok(b.take("v0", false))
		a.fails("a write in a volume that was marked again", a.mayWrite("v0/f"), honeyant.ReadOnly)
	})
}
