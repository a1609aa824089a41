package handlers

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

func TestUpgradeWaitsForAnOlderLeader(t *testing.T) {
	uc := &upgradeCommands{ask: askOf(nil), level: func() wire.Level { return 1 }, leaderNow: func() honeyant.NodeID { return 2 },
		known: func() *honeyant.Map { return machines("up v", "up v") }}
	if r, err := uc.upgrade(t.Context(), api.UpgradeRequest{}); err != nil || len(r.Waits) != 1 || r.Waits[0].Node != "n2" {
		t.Errorf("got %+v, %v", r, err)
	}
}

// freshTracker hears its only machine at a given time.
type freshTracker struct {
	tracker
	state honeyant.NodeState
	heard time.Time
}

func (l freshTracker) Map() *honeyant.Map {
	return &honeyant.Map{Nodes: []honeyant.Node{{ID: 1, State: l.state}}}
}

func (l freshTracker) Levels(context.Context) (s cluster.LevelState, _ error) {
	if time.Now().Before(l.heard) {
		s.Waits = []cluster.LevelWait{{Node: 1}}
	}
	return s, nil
}

func TestUpgradeAwaitsTheFirstHeartbeats(t *testing.T) {
	for _, c := range []struct {
		state       honeyant.NodeState
		heard, took time.Duration
		waits       int
	}{
		{honeyant.NodeUp, time.Second, time.Second, 0},
		{honeyant.NodeUp, time.Hour, firstBeatWait, 1},
		{honeyant.NodeDown, time.Hour, 0, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			lu := &leaderUpgrade{tracker: freshTracker{state: c.state, heard: began.Add(c.heard)}}
			r, err := lu.upgradeState(t.Context(), api.UpgradeRequest{})
			if took := time.Since(began); err != nil || len(r.Waits) != c.waits || took != c.took {
				t.Errorf("%+v: after %v: %s, %v", c, took, r.Text(), err)
			}
		})
	}
}

func TestUpgradeSaysThatOffWillBeForgotten(t *testing.T) {
	for _, c := range []struct {
		level     uint32
		far, says bool
	}{{3, true, true}, {3, false, false}, {4, true, false}} {
		tr := &fakeTracker{m: &honeyant.Map{FeatureLevel: c.level, Stores: []honeyant.Store{{ID: 1, Node: 1, Far: c.far}}}}
		uc := &upgradeCommands{known: tr.Map, leaderNow: func() honeyant.NodeID { return 1 },
			ask: askOf(api.Methods{"upgrade.state": api.Typed((&leaderUpgrade{tracker: tr}).upgradeState)})}
		if r, err := uc.upgrade(t.Context(), api.UpgradeRequest{}); err != nil || strings.Contains(r.Text(), "far=off") != c.says {
			t.Errorf("%+v: %s, %v", c, r.Text(), err)
		}
	}
}
