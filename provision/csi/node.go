package csi

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"syscall"
	"time"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	holder = "csi" // the label of its ownerships

	// ownerDeadline is how long a call waits for another machine to release a volume or fall
	// silent. The kubelet then shows the reason, and tries again.
	ownerDeadline = 10 * time.Second
	ownerPoll     = 250 * time.Millisecond
)

// NodeGetInfo implements the node service.
func (d *Driver) NodeGetInfo(context.Context, *spec.NodeGetInfoRequest) (*spec.NodeGetInfoResponse, error) {
	return &spec.NodeGetInfoResponse{NodeId: d.node}, nil
}

// NodeGetCapabilities implements the node service.
func (d *Driver) NodeGetCapabilities(context.Context, *spec.NodeGetCapabilitiesRequest) (*spec.NodeGetCapabilitiesResponse, error) {
	r := &spec.NodeGetCapabilitiesResponse{}
	for _, can := range []spec.NodeServiceCapability_RPC_Type{
		spec.NodeServiceCapability_RPC_GET_VOLUME_STATS, spec.NodeServiceCapability_RPC_SINGLE_NODE_MULTI_WRITER,
		spec.NodeServiceCapability_RPC_VOLUME_MOUNT_GROUP, // or the kubelet would change every file each minute
	} {
		r.Capabilities = append(r.Capabilities, &spec.NodeServiceCapability{
			Type: &spec.NodeServiceCapability_Rpc{Rpc: &spec.NodeServiceCapability_RPC{Type: can}}})
	}
	return r, nil
}

// NodePublishVolume mounts a volume for a pod. The kubelet repeats it while the pod exists.
func (d *Driver) NodePublishVolume(ctx context.Context, req *spec.NodePublishVolumeRequest) (*spec.NodePublishVolumeResponse, error) {
	a, err := accessOf(req.VolumeCapability)
	if err = cmp.Or(need("the volume's ID", req.VolumeId), need("the target path", req.TargetPath), err); err != nil {
		return nil, err
	}
	if req.Readonly {
		a.attrs |= mountOptions["ro"]
	}
	unlock, err := d.lock(ctx, req.VolumeId)
	if err != nil {
		return nil, err
	}
	defer unlock()
	v, err := d.find(ctx, req.VolumeId)
	if err == nil {
		err = d.publish(ctx, v, req.TargetPath, a)
	}
	return &spec.NodePublishVolumeResponse{}, err
}

func (d *Driver) publish(ctx context.Context, v volumes.Volume, target string, a access) error {
	m, err := d.mountsOf(v.Name, target)
	switch {
	case err != nil:
	case !m.colony:
		err = status.Errorf(codes.FailedPrecondition, "the colony is not mounted at %s; run `honeyant mount %[1]s`, or change --mount", d.mount)
	case m.foreign || m.published && m.readOnly != a.readOnly():
		err = status.Errorf(codes.AlreadyExists, "%s has another mount", target)
	case a.readOnly(), a.shared && v.Shared:
	case a.alone && !m.published && len(m.writers) > 0:
		err = status.Errorf(codes.FailedPrecondition, "the volume %s is for one pod, and is mounted at %s", v.Name, m.writers[0])
	default:
		err = d.own(ctx, v, m.writers)
	}
	if err != nil {
		return err
	}
	if m.published {
		return d.enter(ctx, v.Name, target)
	}
	if a.group >= 0 && !a.readOnly() {
		err = grant(v.Path, a.group)
	}
	if err == nil {
		err = m.bind(v.Path, a.attrs)
	}
	if err == nil {
		d.entered.Delete(target)
		if err = d.enter(ctx, v.Name, target); err != nil && m.layers == 0 {
			m.layers++
			err = errors.Join(err, m.unbind())
		}
	}
	if err != nil && len(m.writers) == 0 {
		err = errors.Join(err, d.release(ctx, v.Name))
	}
	return err
}

// enter keeps a volume from being removed. It comes after the mount, and before the pod starts.
func (d *Driver) enter(ctx context.Context, id, target string) error {
	if _, done := d.entered.Load(target); done {
		return nil
	}
	err := d.volumes.Enter(ctx, id)
	if err == nil {
		d.entered.Store(target, true)
	}
	return err
}

// own makes sure that this machine owns a volume, which has writable mounts at writers (C2, C3).
func (d *Driver) own(ctx context.Context, v volumes.Volume, writers []string) error {
	o, err := d.daemon.Ownership(ctx, v.Path)
	switch {
	case err != nil:
		return err
	case o.Mine && o.Holder != holder && o.Holder != "":
		return status.Errorf(codes.FailedPrecondition, "the volume %s is in use on this machine by %q; stop that first", v.Name, o.Holder)
	case len(writers) > 0 && !o.Mine:
		return status.Errorf(codes.FailedPrecondition, "this machine has lost the volume %s; delete the pod that has it at %s", v.Name, writers[0])
	case len(writers) > 0 && o.Holder == holder:
		return nil
	}
	patient, cancel := context.WithTimeout(ctx, ownerDeadline)
	defer cancel()
	for busy := false; ; busy = true {
		_, err := d.daemon.TakeOwnership(ctx, v.Path, holder, false)
		if !api.Owned(err) && !(busy && err != nil && ctx.Err() != nil) {
			return err
		}
		if wait.For(patient, ownerPoll) != nil {
			return status.Errorf(codes.Aborted, "the volume %s is in use on %s; it comes here when the pods there end, or that machine fails",
				v.Name, cmp.Or(o.Name, "another machine"))
		}
	}
}

// release gives up a volume if the driver has taken it. It fails while anything on this machine
// writes there (C2).
func (d *Driver) release(ctx context.Context, id string) error {
	left, err := d.volumes.Leave(ctx, id)
	if err != nil {
		return err
	}
	o, err := d.daemon.Ownership(ctx, d.volumes.Path(id))
	switch {
	case err != nil || !o.Mine || o.Holder != holder:
		return unless(honeyant.NotExist, err)
	case left.Need == volumes.Ownership:
		return status.Errorf(codes.FailedPrecondition, "the volume %s is still in use on this machine, by %s; stop that", id, left.By)
	}
	return unless(honeyant.NotExist, unless(honeyant.Stale, d.daemon.ReleaseOwnership(ctx, d.volumes.Path(id), o.Epoch)))
}

// grant lets a group write in a directory, and passes the group on to new files.
func grant(dir string, group int) error {
	const bits = fs.ModeSetgid | 0o070
	info, err := os.Stat(dir)
	if err != nil || info.Sys().(*syscall.Stat_t).Gid == uint32(group) && info.Mode()&bits == bits {
		return err
	}
	return errors.Join(os.Chown(dir, -1, group), os.Chmod(dir, info.Mode()|bits))
}

// NodeUnpublishVolume fails until the volume is released, so that the kubelet repeats it.
func (d *Driver) NodeUnpublishVolume(ctx context.Context, req *spec.NodeUnpublishVolumeRequest) (*spec.NodeUnpublishVolumeResponse, error) {
	if err := cmp.Or(need("the volume's ID", req.VolumeId), need("the target path", req.TargetPath)); err != nil {
		return nil, err
	}
	unlock, err := d.lock(ctx, req.VolumeId)
	if err != nil {
		return nil, err
	}
	defer unlock()
	d.entered.Delete(req.TargetPath)
	m, err := d.mountsOf(req.VolumeId, req.TargetPath)
	if err == nil {
		err = m.unbind()
	}
	if err == nil {
		m, err = d.mountsOf(req.VolumeId, req.TargetPath)
	}
	if err == nil && len(m.writers) == 0 && volumes.CheckName(req.VolumeId) == nil {
		err = d.release(ctx, req.VolumeId)
	}
	return &spec.NodeUnpublishVolumeResponse{}, err
}

// NodeGetVolumeStats answers the volume's own figures if it has a size, otherwise the colony's.
func (d *Driver) NodeGetVolumeStats(ctx context.Context, req *spec.NodeGetVolumeStatsRequest) (*spec.NodeGetVolumeStatsResponse, error) {
	if err := cmp.Or(need("the volume's ID", req.VolumeId), need("the volume's path", req.VolumePath)); err != nil {
		return nil, err
	}
	v, err := d.find(ctx, req.VolumeId)
	if err != nil {
		return nil, err
	}
	if m, err := d.mountsOf(v.Name, req.VolumePath); err != nil || !m.published {
		return nil, status.Errorf(codes.NotFound, "the volume %s has no live mount at %s", v.Name, req.VolumePath)
	}
	var s syscall.Statfs_t
	if err := syscall.Statfs(v.Path, &s); err != nil { // at the pod's path it would hold up an unmount
		return nil, &fs.PathError{Op: "statfs", Path: v.Path, Err: err}
	}
	bytes := &spec.VolumeUsage{Unit: spec.VolumeUsage_BYTES, Total: int64(s.Blocks) * s.Frsize, Used: int64(s.Blocks-s.Bfree) * s.Frsize, Available: int64(s.Bavail) * s.Frsize}
	files := &spec.VolumeUsage{Unit: spec.VolumeUsage_INODES, Total: int64(s.Files), Used: int64(s.Files - s.Ffree), Available: int64(s.Ffree)}
	if v.Size > 0 {
		bytes.Total, bytes.Used, bytes.Available = v.Size, v.UsedBytes, min(bytes.Available, max(0, v.Size-v.UsedBytes))
		files.Total, files.Used = v.UsedFiles+files.Available, v.UsedFiles
	}
	return &spec.NodeGetVolumeStatsResponse{Usage: []*spec.VolumeUsage{bytes, files}}, nil
}
