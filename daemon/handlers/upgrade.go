package handlers

import (
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
)

// upgradeCommands hold back and release new formats.
type upgradeCommands struct {
	meta meta.Doer // wherever the leader is
	ask  askFunc
}

// upgrade is a command of every node.
func (uc *upgradeCommands) upgrade(ctx context.Context, req api.UpgradeRequest) (r api.UpgradeReply, err error) {
	if req.Hold || req.Finish {
		hold := &meta.PutSetting{Name: cluster.SettingHold}
		if req.Hold {
			hold.Value = []byte("yes")
		}
		if _, err := uc.meta.Do(ctx, hold); err != nil {
			return r, err
		}
	}
	err = api.UpgradeStateMethod.Call(ctx, uc.ask, req, &r)
	return r, err
}

// leaderUpgrade is the leader's side of upgradeCommands.
type leaderUpgrade struct {
	tracker tracker
}

// firstBeatWait bounds the wait for the first heartbeats under a new leader.
const firstBeatWait = 3 * cluster.DefaultEvery

// levels waits for the versions of the machines that are up. Otherwise the answer just after an
// election would advise removing them.
func (lu *leaderUpgrade) levels(ctx context.Context) (cluster.LevelState, error) {
	for began := time.Now(); ; {
		s, err := lu.tracker.Levels(ctx)
		m := lu.tracker.Map()
		due := m != nil && slices.ContainsFunc(s.Waits, func(w cluster.LevelWait) bool {
			n, _ := m.Node(w.Node)
			return w.Knows == 0 && n.State == honeyant.NodeUp
		})
		if err != nil || !due || time.Since(began) >= firstBeatWait || wait.For(ctx, mapPoll) != nil {
			return s, err
		}
	}
}

// upgradeState returns the leader's part.
func (lu *leaderUpgrade) upgradeState(ctx context.Context, req api.UpgradeRequest) (api.UpgradeReply, error) {
	if req.Finish {
		lu.tracker.SkipCalm()
	}
	s, err := lu.levels(ctx)
	if err != nil {
		return api.UpgradeReply{}, err
	}
	r := api.UpgradeReply{Level: uint32(s.Level), Next: uint32(s.Next), Held: s.Held, InSeconds: s.In.Seconds(), Waits: []api.UpgradeWaiting{}}
	for _, w := range s.Waits {
		r.Waits = append(r.Waits, api.UpgradeWaiting{Node: w.Node.String(), Name: w.Name, Version: w.Version})
	}
	if m := lu.tracker.Map(); m != nil {
		for _, one := range m.Nodes {
			if (one.State == honeyant.NodeDown || one.State == honeyant.NodeOut) && m.IsLaptop(one) {
				r.Off = append(r.Off, human.Machine(one.ID.String(), one.Name))
			}
		}
	}
	return r, nil
}
