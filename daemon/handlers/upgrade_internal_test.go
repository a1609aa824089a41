package handlers

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
)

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
				t.Errorf("%+v: after %v: %s, %v", c, took, r.Text(false), err)
			}
		})
	}
}
