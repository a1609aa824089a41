package commands

import (
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/rpc/wire"
)

func TestLevelIsReachedUnlessHeldOrUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for state, want := range map[*cluster.LevelState]bool{
			{Level: 1, Next: 2}: true, {Level: 1, Next: 2, Held: true}: false, {Level: 1, Next: 1}: false,
		} {
			tr := &fakeTracker{levels: *state, m: &honeyant.Map{FeatureLevel: 2}}
			uc := &upgradeCommands{level: func() wire.Level { return 1 }, roster: &roster{tracker: tr, known: tr.Map},
				ask: askOf(admin.Methods{"upgrade.state": admin.Typed((&leaderUpgrade{tracker: tr}).upgradeState)})}
			if got := uc.reachLevel(t.Context(), 2); got != want || tr.skipped != want {
				t.Errorf("%+v: reached %v, skipped the calm minute %v", *state, got, tr.skipped)
			}
		}
	})
}

func TestUpgradeWaitsForAnOlderLeader(t *testing.T) {
	uc := &upgradeCommands{ask: askOf(nil), level: func() wire.Level { return 1 }, leaderNow: func() honeyant.NodeID { return 2 },
		known: func() *honeyant.Map { return machines("up v", "up v") }}
	if r, err := uc.upgrade(t.Context(), UpgradeRequest{}); err != nil || len(r.Waits) != 1 || r.Waits[0].Node != "n2" {
		t.Errorf("got %+v, %v", r, err)
	}
}
