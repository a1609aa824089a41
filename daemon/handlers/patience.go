package handlers

import (
	"context"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
	"github.com/honeyant/honeyant/meta/timeouts"
)

// patienceCommands show and set the colony's patience, on any node.
type patienceCommands struct {
	meta  meta.Doer            // wherever the leader is
	known func() *honeyant.Map // this node's newest map
	facts *factSource
}

func (pc *patienceCommands) get(ctx context.Context, _ api.None) (*api.PatienceStatus, error) {
	status, _, err := describePatience(ctx, pc.meta, pc.known())
	return status, err
}

func (pc *patienceCommands) set(ctx context.Context, req api.PatienceRequest) (*api.PatienceStatus, error) {
	if err := timeouts.Check(req.Wait); err != nil {
		return nil, honeyant.E("", honeyant.Invalid, "", err)
	}
	if err := pc.checkDeadlines(ctx, req.Wait); err != nil {
		return nil, err
	}
	err := setting.Update(ctx, pc.meta, timeouts.SettingName, func(old []byte) ([]byte, error) {
		return timeouts.Parse(old).With(req.Wait).Encode(), nil
	})
	if err != nil {
		return nil, err
	}
	return pc.get(ctx, api.None{})
}

// checkDeadlines asks the machines that answer. `status` reports the others once they do.
func (pc *patienceCommands) checkDeadlines(ctx context.Context, wait time.Duration) error {
	m := pc.known()
	if wait == 0 || m == nil {
		return nil
	}
	facts := pc.facts.gather(ctx, m)
	for _, one := range m.Nodes {
		if f := facts[one.ID]; f != nil && !timeouts.Fits(wait, f.CallDeadline) {
			return honeyant.E("", honeyant.Invalid, "", fmt.Errorf(
				"%s has a call_deadline of %s, so its programs could get EIO while the colony waits; "+
					"set at least %s in its honeyant.toml and restart its daemon, or ask for less patience",
				human.Machine(one.ID.String(), one.Name), f.CallDeadline, wait+timeouts.Headroom))
		}
	}
	return nil
}

// patienceSettler forgets an earlier, higher patience once no service can rely on it.
type patienceSettler struct {
	direct meta.Doer
	state  State
	seen   timeouts.Setting
	since  time.Time // no leader has granted anything under an earlier version after this
}

// PatienceJob returns the job that completes a lowering of the patience, for one leadership.
func (n *Node) PatienceJob() worker.Job {
	ps := &patienceSettler{direct: n.Leader.Direct(), state: n.State}
	return worker.Job{Name: "patience", Every: timeouts.SettleAfter / 4, Run: ps.step}
}

func (ps *patienceSettler) step(ctx context.Context, _ *worker.Pace) (more bool, _ error) {
	now, err := loadPatience(ctx, applied{ps.state})
	if err != nil {
		return false, err
	}
	if now != ps.seen {
		ps.seen = now
		ps.since = time.Now()
	}
	if now.Earlier == 0 || time.Since(ps.since) < timeouts.SettleAfter {
		return false, nil
	}
	return false, setting.Update(ctx, ps.direct, timeouts.SettingName, func(old []byte) ([]byte, error) {
		stored := timeouts.Parse(old)
		if stored != ps.seen {
			return old, nil
		}
		stored.Earlier = 0
		return stored.Encode(), nil
	})
}

func loadPatience(ctx context.Context, d meta.Doer) (timeouts.Setting, error) {
	r, err := meta.Do(ctx, d, &meta.GetSetting{Name: timeouts.SettingName})
	if err != nil {
		return timeouts.Setting{}, err
	}
	return timeouts.Parse(r.Value), nil
}

// describePatience returns the setting and the week's silences, for people and for the alerts.
func describePatience(ctx context.Context, d meta.Doer, m *honeyant.Map) (*api.PatienceStatus, alerts.Patience, error) {
	now, err := loadPatience(ctx, d)
	if err != nil {
		return nil, alerts.Patience{}, err
	}
	r, err := meta.Do(ctx, d, &meta.GetSetting{Name: timeouts.SilencesName})
	if err != nil {
		return nil, alerts.Patience{}, err
	}
	silences := timeouts.ParseSilences(r.Value, time.Now())
	advised, reason := silences.Advise(now.Wait)
	status := &api.PatienceStatus{Seconds: now.Wait.Seconds(), AdvisedSeconds: advised.Seconds()}
	if len(silences) > 0 {
		status.Longest = describeSilence(silences.Longest(), m)
	}
	who := describeSilence(reason, m)
	facts := alerts.Patience{Wait: now.Wait, Advised: advised, Machine: human.Machine(who.Node, who.Name), Silence: reason.Length, Ended: reason.Ended}
	return status, facts, nil
}

func describeSilence(s timeouts.Silence, m *honeyant.Map) *api.SilenceStatus {
	id := honeyant.NodeID(s.Node)
	one, _ := m.Node(id)
	return &api.SilenceStatus{Node: id.String(), Name: one.Name, Seconds: s.Length.Seconds(), Ended: s.Ended}
}

// addPatience adds the patience in force, and the recent silences.
func (p *picture) addPatience(ctx context.Context, d meta.Doer) (err error) {
	p.patience, p.now.Patience, err = describePatience(ctx, d, p.m)
	return err
}
