// This file keeps the board of the applications' copies on the leader, and passes their runners'
// reports to it. A copy gets connections only while the leader's last answer lets it run.

package handlers

import (
	"context"
	"path"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/daemon/registrar"
	"github.com/honeyant/honeyant/hosting/copies"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/forward"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
)

// beginCopies makes the board of a leadership. ls.mu is held.
func (ls *leaderServices) beginCopies(epoch uint64) {
	records := ls.records()
	ls.copies = copies.NewBoard(epoch)
	ls.definitions = &copies.Registry{
		Version: func(ctx context.Context, key string) (uint64, error) {
			return registrar.VersionOf(ctx, applied{ls.state}, key)
		},
		Get: func(ctx context.Context, key string) (registry.Entry, error) {
			return records.Get(ctx, registry.Query{Key: key})
		},
		List: routeList{records}.list,
	}
}

func (ls *leaderServices) currentCopies() (*copies.Board, *copies.Registry, error) {
	_, err := ls.current()
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return ls.copies, ls.definitions, err
}

// confirm proves that this node still leads, and brings its own state up to date.
func (ls *leaderServices) confirm(ctx context.Context) error {
	_, err := meta.Do(ctx, ls.direct, &meta.GetOwner{Volume: honeyant.MainVolume, Path: spec.AppsDir})
	return err
}

func (ls *leaderServices) attendCopy(ctx context.Context, r copies.Report) (copies.Order, error) {
	asked := time.Now()
	if err := ls.confirm(ctx); err != nil {
		return copies.Order{}, err
	}
	board, definitions, err := ls.currentCopies()
	if err != nil {
		return copies.Order{}, err
	}
	patience, err := loadPatience(ctx, applied{ls.state})
	if err != nil {
		return copies.Order{}, err
	}
	wanted, err := definitions.Wanted(ctx, r.Release.App)
	if err != nil {
		return copies.Order{}, err
	}
	r.Timeout = max(r.Timeout, patience.ServiceWait())
	order := board.Report(r, wanted, asked)
	order.Timeout = patience.ServiceGrant()
	return order, nil
}

// findCopies returns where the connections to an application's directory go.
func (ls *leaderServices) findCopies(ctx context.Context, dir string) (forward.Targets, error) {
	board, definitions, err := ls.currentCopies()
	if err != nil {
		return forward.Targets{}, err
	}
	if err := wait.For(ctx, board.Filling()); err != nil {
		return forward.Targets{}, err
	}
	asked, app := time.Now(), path.Base(dir)
	if err := ls.confirm(ctx); err != nil {
		return forward.Targets{}, err
	}
	wanted, err := definitions.Wanted(ctx, app)
	if err != nil {
		return forward.Targets{}, err
	}
	return board.Targets(app, wanted, asked), nil
}

// withCopies puts the applications in copies on the list of the services. The scheduler may still
// remember one from when it ran alone. While both kinds have runners, both are listed.
func (ls *leaderServices) withCopies(ctx context.Context, all []api.ServiceStatus) []api.ServiceStatus {
	board, definitions, err := ls.currentCopies()
	if err != nil {
		return all
	}
	for _, app := range board.Apps() {
		_ = wait.For(ctx, board.Filling()) // it never ends
		asked := time.Now()
		wanted, err := definitions.Wanted(ctx, app)
		if err != nil { // the board keeps what it knows; without the entry, a pause would count as complete
			asked = time.Time{}
		}
		one := statusOfCopies(spec.AppDir(app), board.Describe(app, wanted, asked, ls.name))
		all = slices.DeleteFunc(all, func(s api.ServiceStatus) bool {
			return s.Path == one.Path && (wanted.Live.InCopies() || s.Node == "" && len(s.Standby) == 0)
		})
		all = append(all, one)
	}
	return all
}

func statusOfCopies(dir string, described *spec.Copies) api.ServiceStatus {
	s := api.ServiceStatus{Path: dir, State: failover.Waiting, Standby: []string{}, Copies: described}
	for _, c := range described.All {
		switch {
		case c.State == spec.CopyServing && s.State != failover.Running:
			s.State, s.Node, s.Name = failover.Running, c.Node, c.Machine
		case s.Node == "" && (c.State == spec.CopyStarting || c.State == spec.CopyReady):
			s.State, s.Node, s.Name = failover.Starting, c.Node, c.Machine
		}
		s.Memory = max(s.Memory, c.Memory)
	}
	if described.Live == (spec.Release{}) { // a pause ends when nobody stands by
		s.State, s.Node, s.Name = failover.Stopping, "", ""
	}
	for _, c := range described.All {
		if c.Node != s.Node && !slices.Contains(s.Standby, c.Machine) {
			s.Standby = append(s.Standby, c.Machine)
		}
	}
	return s
}

// reportCopy passes a copy's report on, and keeps the offer of its port in step.
func (sc *serviceCommands) reportCopy(ctx context.Context, r copies.Report) (o copies.Order, _ error) {
	route, sent := forward.Route{Path: spec.AppDir(r.Release.App), Port: r.Port}, time.Now()
	if !r.Running { // that needs no leader
		sc.offer(route, 0)
	}
	r.Node = sc.self
	err := sc.relay(ctx, 0, func(ctx context.Context) error { return copies.AttendMethod.Call(ctx, sc.ask, r, &o) })
	if err == nil && r.Running && r.Port != 0 && ctx.Err() == nil {
		sc.offer(route, o.Permits(failover.Report{Timeout: r.Timeout})-time.Since(sent))
	}
	return o, err
}
