package handlers

import (
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
)

func TestAMachinesStoreIsDrainedNotRemoved(t *testing.T) {
	withRig(t, func(r *rig) {
		r.tracker.reports = []cluster.NodeReport{{Node: 2, Report: cluster.Report{Stores: []cluster.StoreUsage{{ID: 2, Path: "/data"}}}}}
		sc := &storeCommands{direct: r.direct, meta: r.direct, state: r, tracker: r.tracker, known: r.tracker.Map, roster: r.roster()}
		list, err := sc.listStores(r.ctx, api.None{})
		if err != nil || len(list) != 3 || list[1].Path != "/data" {
			r.t.Errorf("got %+v, %v", list, err)
		}
		_, err = sc.removeStore(r.ctx, api.StoreRequest{Store: "s2"})
		wantError(r.t, err, honeyant.Invalid, "honeyant node drain")
	})
}

func TestStoreInAPolicyIsNotReleased(t *testing.T) {
	withRig(t, func(r *rig) {
		r.put("photos/a", nil)
		r.ok(r.policies().setPolicy(r.ctx, PolicyRequest{Path: "/mnt/photos", Set: []string{"placement=pinned:s2"}}))
		sc := &storeCommands{direct: r.direct, state: r}
		wantError(r.t, sc.releasePolicies(r.ctx, 2), honeyant.Conflict, "/photos")
		r.ok(nil, sc.releasePolicies(r.ctx, 3))
	})
}
