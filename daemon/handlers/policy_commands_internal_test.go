package handlers

import (
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
)

func (r *rig) policies() *policyCommands {
	trees := &treeReport{state: r, tracker: r.tracker}
	return &policyCommands{meta: r.direct, known: r.tracker.Map, level: r.levelNow, paths: r.paths,
		ask: askOf(api.Methods{"policy.cost": api.Typed(trees.policyCost), "policy.reach": api.Typed(trees.policyReach)})}
}

func TestPolicyChangesOnlyTheGivenKeys(t *testing.T) {
	withRig(t, func(r *rig) {
		r.put("photos/a", nil)
		pc := r.policies()
		r.ok(pc.setPolicy(r.ctx, PolicyRequest{Path: "/mnt/photos", Set: []string{"copies=3"}}))
		s, err := pc.setPolicy(r.ctx, PolicyRequest{Path: "/mnt/photos", Set: []string{"placement=local"}})
		if err != nil || s.Copies != 3 || s.Placement != "local" || s.From != "/photos of the volume" {
			r.t.Errorf("got %+v, %v", s, err)
		}
		_, err = pc.setPolicy(r.ctx, PolicyRequest{Path: "/mnt/photos/a", Set: []string{"copies=1"}})
		wantError(r.t, err, honeyant.NotDir, "only on a directory")
	})
}

func TestTriedPolicyIsCountedAndNotSet(t *testing.T) {
	withRig(t, func(r *rig) {
		const size = 100_000
		r.put("photos/a", vfstest.Bytes(size, 1))
		cost, err := r.policies().tryPolicy(r.ctx, PolicyRequest{Path: "/mnt/photos", Set: []string{"copies=1"}})
		if err != nil || !cost.Removes || cost.Files != 1 || cost.DroppedBytes != size {
			r.t.Errorf("got %+v, %v", cost, err)
		}
		if s, err := r.policies().getPolicy(r.ctx, api.PathRequest{Path: "/mnt/photos"}); err != nil || s.From != "default" {
			r.t.Errorf("afterwards: %+v, %v", s, err)
		}
	})
}
