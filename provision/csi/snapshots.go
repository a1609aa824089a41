package csi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/wait"
)

// A CSI snapshot is a snapshot of the colony whose tree is a volume. Its ID is its name.

const firstPoll = 20 * time.Millisecond

// sourceOf returns the volume of a snapshot, or "" if it has another tree.
func sourceOf(s snapshot.Snapshot) string {
	if dir, name := path.Split(s.Path); dir == "/"+volumes.Dir+"/" {
		return name
	}
	return ""
}

func describe(s snapshot.Snapshot) *spec.Snapshot {
	return &spec.Snapshot{SnapshotId: s.Name, SourceVolumeId: sourceOf(s), SizeBytes: int64(s.Bytes),
		CreationTime: timestamppb.New(s.Began), ReadyToUse: s.State == snapshot.Ready}
}

// snapshot returns the colony's snapshot of that name, or the zero value.
func (d *Driver) snapshot(ctx context.Context, name string) (s snapshot.Snapshot, err error) {
	var all []snapshot.Snapshot
	err = snapshot.LsMethod.Query(ctx, d.daemon.Call, &all)
	if i := slices.IndexFunc(all, func(s snapshot.Snapshot) bool { return s.Name == name }); i >= 0 {
		s = all[i]
	}
	return s, err
}

func (d *Driver) removeSnapshot(ctx context.Context, name string) error {
	return unless(honeyant.NotExist, snapshot.RmMethod.Call(ctx, d.daemon.Call, snapshot.Request{Name: name}, nil))
}

// CreateSnapshot returns when the snapshot is complete: the caller may hold a database until then.
func (d *Driver) CreateSnapshot(ctx context.Context, req *spec.CreateSnapshotRequest) (*spec.CreateSnapshotResponse, error) {
	if err := cmp.Or(need("the name", req.Name), need("the source volume's ID", req.SourceVolumeId)); err != nil {
		return nil, err
	}
	id := idFor(req.Name)
	for pause := wait.Backoff(firstPoll); ; {
		s, err := d.snapshot(ctx, id)
		switch {
		case err != nil:
		case s.Name == "":
			var v volumes.Volume
			if v, err = d.find(ctx, req.SourceVolumeId); err == nil {
				err = unless(honeyant.Exist, snapshot.CreateMethod.Call(ctx, d.daemon.Call, snapshot.Request{Path: v.Path, Name: id}, nil))
			}
		case s.State == snapshot.Failed: // the next call starts anew
			err = errors.Join(errors.New(s.Error), d.removeSnapshot(ctx, id))
		case sourceOf(s) != req.SourceVolumeId:
			err = status.Errorf(codes.AlreadyExists, "there is a snapshot %s of %s; choose another name", id, s.Path)
		case s.State == snapshot.Ready:
			return &spec.CreateSnapshotResponse{Snapshot: describe(s)}, nil
		}
		if err != nil {
			return nil, err
		}
		if pause.Wait(ctx) != nil {
			return nil, status.Errorf(codes.Aborted, "the snapshot %s is still being made", id)
		}
	}
}

// DeleteSnapshot leaves the snapshots of other trees alone.
func (d *Driver) DeleteSnapshot(ctx context.Context, req *spec.DeleteSnapshotRequest) (*spec.DeleteSnapshotResponse, error) {
	if err := need("the snapshot's ID", req.SnapshotId); err != nil {
		return nil, err
	}
	s, err := d.snapshot(ctx, req.SnapshotId)
	if sourceOf(s) != "" {
		err = d.removeSnapshot(ctx, s.Name)
	}
	return &spec.DeleteSnapshotResponse{}, err
}

// ListSnapshots includes those that people and schedules have made of a volume.
func (d *Driver) ListSnapshots(ctx context.Context, req *spec.ListSnapshotsRequest) (*spec.ListSnapshotsResponse, error) {
	var all []snapshot.Snapshot
	err := snapshot.LsMethod.Query(ctx, d.daemon.Call, &all)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(s snapshot.Snapshot) bool {
		source := sourceOf(s)
		return source == "" || source != cmp.Or(req.SourceVolumeId, source) || s.Name != cmp.Or(req.SnapshotId, s.Name)
	})
	r := &spec.ListSnapshotsResponse{}
	all, r.NextToken, err = page(all, func(s snapshot.Snapshot) string { return s.Name }, req.StartingToken, req.MaxEntries)
	for _, s := range all {
		r.Entries = append(r.Entries, &spec.ListSnapshotsResponse_Entry{Snapshot: describe(s)})
	}
	return r, err
}

// restore makes a volume of a snapshot. The leader copies the tree to a hidden name, also if this
// call ends meanwhile. The volume appears only when that is complete.
func (d *Driver) restore(ctx context.Context, from, id string, o volumes.Options) error {
	s, err := d.snapshot(ctx, from)
	switch {
	case err != nil:
		return err
	case sourceOf(s) == "":
		return status.Errorf(codes.NotFound, "no volume has a snapshot %.200q; `honeyant snapshot ls` lists them", from)
	case s.State != snapshot.Ready:
		return status.Errorf(codes.Aborted, "the snapshot %s is still being made", from)
	case o.Size > 0 && uint64(o.Size) < s.Bytes:
		return status.Errorf(codes.OutOfRange, "the snapshot %s holds %s; ask for %d bytes or more", from, human.Size(int64(s.Bytes)), s.Bytes)
	}
	wanted := snapshot.Wanted{Path: d.volumes.Path(sourceOf(s)), Name: from, To: d.volumes.Staging(id), Exact: true}
	for pause := wait.Backoff(firstPoll); ; {
		var r snapshot.RestoreReply
		if running, ok := d.restores.Load(id); ok {
			// NotExist: the leader has changed, or has begun another restore since.
			err = snapshot.RestoredMethod.Call(ctx, d.daemon.Call, snapshot.RestoredRequest{ID: running.(string)}, &r.Restored)
			if r.Done || errors.Is(err, honeyant.NotExist) {
				d.restores.Delete(id)
			}
			if err = unless(honeyant.NotExist, err); r.Error != "" {
				err = &honeyant.Error{Kind: r.Kind, Err: fmt.Errorf("restoring the snapshot %s: %s", from, r.Error)}
			}
		} else if err = d.volumes.Adopt(ctx, id, o, volumes.FromSnapshot(from)); !errors.Is(err, honeyant.NotExist) {
			return err
		} else if err = snapshot.RestoreMethod.Call(ctx, d.daemon.Call, wanted, &r); err == nil {
			d.restores.Store(id, r.ID)
		} else {
			err = unless(honeyant.Conflict, err) // the colony makes one restore at a time
		}
		if unless(honeyant.Exist, err) != nil { // an earlier call's copy may have appeared just now
			return err
		}
		if pause.Wait(ctx) != nil {
			return status.Errorf(codes.Aborted, "the snapshot %s is still being restored; `honeyant worker ls` shows the progress", from)
		}
	}
}
