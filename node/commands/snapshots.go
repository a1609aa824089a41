package commands

import (
	"context"
	"errors"
	"path"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/snapshot"
)

// SnapshotRequest asks for a snapshot of a tree or a file.
type SnapshotRequest struct {
	Path string `json:"path"`
	Name string `json:"name,omitempty"` // empty: after the tree and the time
}

// SnapshotReply is a snapshot that is being made. Root is the mount in which its tree lies.
type SnapshotReply struct {
	snapshot.Snapshot
	Root string `json:"root"`
}

// RestoreReply is a restore that has begun. Root is the mount into which it goes.
type RestoreReply struct {
	snapshot.Restored
	Root string `json:"root"`
}

// ScheduleRequest adds a schedule. With Remove it removes the tree's schedules, or only the one
// with the given interval.
type ScheduleRequest struct {
	snapshot.Schedule
	Remove bool `json:"remove,omitempty"`
}

// RestoredRequest asks for the progress of a restore.
type RestoredRequest struct {
	ID string `json:"id"`
}

// The commands that the leader answers. Paths are from the root of the volume on.

func (n *Node) listSnapshots(ctx context.Context, _ admin.None) ([]snapshot.Snapshot, error) {
	k, _, err := n.keeper()
	if err != nil {
		return nil, err
	}
	return k.List(ctx)
}

func (n *Node) snapshotsHaving(ctx context.Context, req SnapshotRequest) ([]snapshot.Version, error) {
	k, _, err := n.keeper()
	if err != nil {
		return nil, err
	}
	return k.Versions(ctx, req.Path)
}

func (n *Node) removeSnapshot(ctx context.Context, req SnapshotRequest) (admin.None, error) {
	k, _, err := n.keeper()
	if err != nil {
		return admin.None{}, err
	}
	return admin.None{}, k.Remove(ctx, req.Name)
}

func (n *Node) beginSnapshot(ctx context.Context, req SnapshotRequest) (snapshot.Snapshot, error) {
	k, g, err := n.keeper()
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

func (n *Node) beginRestore(ctx context.Context, w snapshot.Wanted) (snapshot.Restored, error) {
	k, g, err := n.keeper()
	if err != nil {
		return snapshot.Restored{}, err
	}
	return k.Restore(ctx, g, w)
}

func (n *Node) restoreProgress(_ context.Context, req RestoredRequest) (snapshot.Restored, error) {
	k, _, err := n.keeper()
	if err != nil {
		return snapshot.Restored{}, err
	}
	return k.Restored(req.ID)
}

func (n *Node) listSchedules(ctx context.Context, _ admin.None) ([]snapshot.Schedule, error) {
	k, _, err := n.keeper()
	if err != nil {
		return nil, err
	}
	return k.Schedules(ctx)
}

func (n *Node) changeSchedule(ctx context.Context, req ScheduleRequest) (admin.None, error) {
	k, _, err := n.keeper()
	switch {
	case err != nil:
		return admin.None{}, err
	case req.Remove:
		return admin.None{}, k.RemoveSchedule(ctx, req.Path, req.Every)
	}
	return admin.None{}, k.SetSchedule(ctx, req.Schedule)
}

// keeper has the snapshots, and the workers that make them, if this node leads.
func (n *Node) keeper() (*snapshot.Keeper, *worker.Group, error) {
	s, err := n.service()
	if err != nil {
		return nil, nil, err
	}
	k, ok := n.Leading.Snapshots()
	if !ok {
		return nil, nil, errNewLeader("")
	}
	return k, s.Workers(), nil
}

// within splits a path into its mount and the rest. The path need not exist.
func (n *Node) within(abs string) (root, rel string, err error) {
	abs = path.Clean(abs)
	rel, err = n.Mounts.Locate(abs)
	return strings.TrimSuffix(strings.TrimSuffix(abs, rel), "/"), rel, err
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

func (n *Node) createSnapshot(ctx context.Context, req SnapshotRequest) (r SnapshotReply, err error) {
	if r.Root, req.Path, err = n.within(req.Path); err == nil {
		err = mountedAt(r.Root, n.AskLeader(ctx, "snapshot.begin", req, &r.Snapshot))
	}
	return r, err
}

func (n *Node) listVersions(ctx context.Context, req SnapshotRequest) (all []snapshot.Version, err error) {
	var root string
	if root, req.Path, err = n.within(req.Path); err == nil {
		err = mountedAt(root, n.AskLeader(ctx, "snapshot.having", req, &all))
	}
	return all, err
}

func (n *Node) restoreSnapshot(ctx context.Context, w snapshot.Wanted) (r RestoreReply, err error) {
	if r.Root, w.Path, err = n.within(w.Path); err == nil && w.To != "" {
		r.Root, w.To, err = n.within(w.To)
		w.To = "/" + w.To
	}
	if err == nil {
		err = mountedAt(r.Root, n.AskLeader(ctx, "snapshot.bring", w, &r.Restored))
	}
	return r, err
}

func (n *Node) scheduleSnapshots(ctx context.Context, req ScheduleRequest) (_ admin.None, err error) {
	var root string
	if root, req.Path, err = n.within(req.Path); err == nil {
		err = mountedAt(root, n.AskLeader(ctx, "snapshot.plan", req, nil))
	}
	return admin.None{}, err
}
