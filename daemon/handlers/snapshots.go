package handlers

import (
	"context"
	"errors"
	"path"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/internal/worker"
)

// leaderSnapshots is the leader's side of snapshotCommands. Paths start at the volume's root.
type leaderSnapshots struct {
	leading Leading
}

func (ls *leaderSnapshots) listSnapshots(ctx context.Context, _ api.None) ([]snapshot.Snapshot, error) {
	k, _, err := ls.manager()
	if err != nil {
		return nil, err
	}
	return k.List(ctx)
}

func (ls *leaderSnapshots) snapshotsHaving(ctx context.Context, req snapshot.Request) ([]snapshot.Version, error) {
	k, _, err := ls.manager()
	if err != nil {
		return nil, err
	}
	return k.Versions(ctx, req.Path)
}

func (ls *leaderSnapshots) removeSnapshot(ctx context.Context, req snapshot.Request) (api.None, error) {
	k, _, err := ls.manager()
	if err != nil {
		return api.None{}, err
	}
	return api.None{}, k.Remove(ctx, req.Name)
}

func (ls *leaderSnapshots) beginSnapshot(ctx context.Context, req snapshot.Request) (snapshot.Snapshot, error) {
	k, g, err := ls.manager()
	if err != nil {
		return snapshot.Snapshot{}, err
	}
	for _, w := range g.List() {
		if w.Name == snapshot.JobName && w.State == worker.Paused {
			return snapshot.Snapshot{}, honeyant.E("", honeyant.Conflict, "", errors.New("the snapshot job is paused; run: honeyant worker resume "+w.Name))
		}
	}
	return k.Create(ctx, req.Path, req.Name)
}

func (ls *leaderSnapshots) beginRestore(ctx context.Context, w snapshot.Wanted) (snapshot.Restored, error) {
	k, g, err := ls.manager()
	if err != nil {
		return snapshot.Restored{}, err
	}
	return k.Restore(ctx, g, w)
}

func (ls *leaderSnapshots) restoreProgress(_ context.Context, req snapshot.RestoredRequest) (snapshot.Restored, error) {
	k, _, err := ls.manager()
	if err != nil {
		return snapshot.Restored{}, err
	}
	return k.Restored(req.ID)
}

func (ls *leaderSnapshots) listSchedules(ctx context.Context, _ api.None) ([]snapshot.Schedule, error) {
	k, _, err := ls.manager()
	if err != nil {
		return nil, err
	}
	return k.Schedules(ctx)
}

func (ls *leaderSnapshots) changeSchedule(ctx context.Context, req snapshot.ScheduleRequest) (api.None, error) {
	k, _, err := ls.manager()
	switch {
	case err != nil:
		return api.None{}, err
	case req.Remove:
		return api.None{}, k.RemoveSchedule(ctx, req.Path, req.Every)
	case req.KeepOmitted:
		req.Keep = ""
	}
	return api.None{}, k.SetSchedule(ctx, req.Schedule)
}

// keeper has the snapshots, and the workers that make them, if this node leads.
func (ls *leaderSnapshots) manager() (*snapshot.Manager, *worker.Group, error) {
	s, err := jobsOf(ls.leading)
	if err != nil {
		return nil, nil, err
	}
	k, ok := ls.leading.Snapshots()
	if !ok {
		return nil, nil, errNewLeader("")
	}
	return k, s.Workers(), nil
}

// mountedAt rewrites the path in a leader's error for the local mount at root.
func mountedAt(root string, err error) error {
	var e *honeyant.Error
	if !errors.As(err, &e) || !strings.HasPrefix(e.Object, "/") {
		return err
	}
	here := *e
	here.Object, here.Node = path.Join(root, e.Object), 0 // a path belongs to no node
	return &here
}

// snapshotCommands take this machine's paths, and ask the leader.
type snapshotCommands struct {
	ask   askFunc
	paths *paths
}

func (sc *snapshotCommands) createSnapshot(ctx context.Context, req snapshot.Request) (r snapshot.CreateReply, err error) {
	if r.Root, req.Path, err = sc.paths.within(req.Path); err == nil {
		err = mountedAt(r.Root, snapshot.BeginMethod.Call(ctx, sc.ask, req, &r.Snapshot))
	}
	return r, err
}

func (sc *snapshotCommands) listVersions(ctx context.Context, req snapshot.Request) (all []snapshot.Version, err error) {
	var root string
	if root, req.Path, err = sc.paths.within(req.Path); err == nil {
		err = mountedAt(root, snapshot.HavingMethod.Call(ctx, sc.ask, req, &all))
	}
	return all, err
}

func (sc *snapshotCommands) restoreSnapshot(ctx context.Context, w snapshot.Wanted) (r snapshot.RestoreReply, err error) {
	if r.Root, w.Path, err = sc.paths.within(w.Path); err == nil && w.To != "" {
		r.Root, w.To, err = sc.paths.within(w.To)
		w.To = "/" + w.To
	}
	if err == nil {
		err = mountedAt(r.Root, snapshot.BringMethod.Call(ctx, sc.ask, w, &r.Restored))
	}
	return r, err
}

func (sc *snapshotCommands) scheduleSnapshots(ctx context.Context, req snapshot.ScheduleRequest) (_ api.None, err error) {
	var root string
	if root, req.Path, err = sc.paths.within(req.Path); err == nil {
		err = mountedAt(root, snapshot.PlanMethod.Call(ctx, sc.ask, req, nil))
	}
	return api.None{}, err
}

// nightsOf tells the alerts how the nightly snapshots fare.
func nightsOf(k *snapshot.Manager) alerts.Nights {
	n := alerts.Nights{GaveWay: snapshot.GaveWay(k)}
	for _, s := range k.There() {
		if s.Schedule == snapshot.Nightly {
			n.Left++
		}
	}
	return n
}
