package handlers

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/internal/shell"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
)

// ended passes a runner's failover.End to the leader.
func (sc *serviceCommands) ended(ctx context.Context, e failover.End) (exits int, err error) {
	e.Node = sc.self
	err = failover.ServiceNoteMethod.Call(ctx, sc.ask, e, &exits)
	return exits, err
}

// stallAge is how old an unsent change must be to show that the colony stalls.
const stallAge = 5 * time.Second

// activity tells a runner whether its command may be waiting for the colony.
func (sc *serviceCommands) activity(context.Context, api.None) (failover.Activity, error) {
	v := sc.paths.mounts.Current()
	if v == nil {
		return failover.Activity{Stalled: true}, nil
	}
	s := v.Stats()
	a := failover.Activity{Stalled: s.Stalled || s.Fenced || s.Journal.Age > stallAge, Bytes: s.BytesRead + s.BytesWritten}
	for _, p := range vfs.FencedProcesses(v) {
		a.Fenced = append(a.Fenced, int(p.ID))
	}
	return a, nil
}

func (ls *leaderServices) note(_ context.Context, e failover.End) (exits int, _ error) {
	scheduler, err := ls.current()
	if err != nil {
		return 0, err
	}
	exits = scheduler.Ended(e)
	ls.ended.Store(true)
	wait.Wake(ls.due)
	return exits, nil
}

// unit names the unit of a stored service. That of honeyant run is its owner's choice.
func (ls *leaderServices) unit(path string) string {
	if ls.isStored(spec.ServiceKey(path)) {
		return spec.Service{Path: path}.Unit()
	}
	return "UNIT"
}

func (ls *leaderServices) isStored(key string) bool {
	reply, err := ls.state.Query(&meta.GetSetting{Name: registry.SettingPrefix + key})
	stored, ok := reply.(*meta.SettingReply)
	return err == nil && ok && len(stored.Value) > 0
}

// problem has the words that all commands and the dashboard show.
func (ls *leaderServices) problem(p failover.Problem, s *failover.Service) api.ServiceProblem {
	one := api.ServiceProblem{Kind: p.Kind, Count: p.Count, At: p.At, Epoch: p.Epoch, Machines: ls.names(p.Nodes)}
	where, path := ls.name(p.Node), parse.UnescapePath(s.Path)
	log := fmt.Sprintf("Read the log of its unit on %s: journalctl -u %s", where, ls.unit(path))
	listens := "A recovery may take that long. Otherwise check that it listens at that address. "
	if app, below := strings.CutPrefix(path, spec.AppDir("")); below && ls.isStored(spec.AppKey(app)) {
		log = "Read the application's log: honeyant app logs " + app
		listens = "It may still be starting. If it listens on another port, deploy it with --port. "
	}
	switch p.Kind {
	case failover.Killed:
		one.Text = fmt.Sprintf("Its command was killed on %s: %s.", where, p.Cause)
		one.Do = "What it had not saved is lost. " + log
	case failover.Hangs:
		one.Text = fmt.Sprintf("Its command hangs on %s: %s.", where, p.Cause)
		one.Do = listens + log
		if s.Movable && s.State == failover.Starting {
			one.Do += ". To try another machine: honeyant service handover " + shell.Word(path)
		}
	case failover.Forked:
		one.Text = fmt.Sprintf("Its command forks on %s: %s.", where, p.Cause)
		one.Do = failover.StayInForeground + "."
	case failover.Unreached:
		one.Text = fmt.Sprintf("It runs on %s, to which other machines cannot connect.", where)
		one.Do = fmt.Sprintf("Open the colony's port on %s. No stand-by would do better.", where)
		if s.Movable {
			one.Do = "Move it to a machine that they reach: honeyant service handover " + shell.Word(path)
		}
	case failover.Settings:
		one.Text = fmt.Sprintf("It goes on running on %s. %s.", where, strings.TrimSuffix(p.Cause, "."))
		one.Do = parse.Clean(p.Do)
	default:
		one.Text = fmt.Sprintf("Its command has exited %d times in a row, on %s. The last time, on %s: %s.", p.Count, strings.Join(one.Machines, ", "), where, p.Cause)
		if p.Count == 1 {
			one.Text = fmt.Sprintf("It cannot start on %s: %s.", where, p.Cause)
		}
		one.Do = log
		if s.Record.Version != 0 && s.Owner.Node == p.Node && s.State != failover.Stopping {
			one.Do = fmt.Sprintf("It stays on %s and tries again, so you can edit its files there. %s", where, log)
		}
	}
	return one
}

// addTo does not wait for a new scheduler to fill, since status must be quick.
func (ls *leaderServices) addTo(p *picture) {
	scheduler, err := ls.current()
	if err != nil { // it has just begun to lead
		return
	}
	p.services = ls.describe(scheduler)
	for _, s := range p.services {
		for _, one := range s.Problems {
			p.now.Services = append(p.now.Services, alerts.ServiceProblem{Path: s.Path, Kind: one.Kind, Cause: one.Text, Do: one.Do, At: one.At})
		}
	}
}
