package csi

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/volumes"
)

// ControllerGetCapabilities implements the controller service.
func (d *Driver) ControllerGetCapabilities(context.Context, *spec.ControllerGetCapabilitiesRequest) (*spec.ControllerGetCapabilitiesResponse, error) {
	r := &spec.ControllerGetCapabilitiesResponse{}
	for _, can := range []spec.ControllerServiceCapability_RPC_Type{
		spec.ControllerServiceCapability_RPC_CREATE_DELETE_VOLUME, spec.ControllerServiceCapability_RPC_LIST_VOLUMES,
		spec.ControllerServiceCapability_RPC_CREATE_DELETE_SNAPSHOT, spec.ControllerServiceCapability_RPC_LIST_SNAPSHOTS,
		spec.ControllerServiceCapability_RPC_EXPAND_VOLUME, spec.ControllerServiceCapability_RPC_SINGLE_NODE_MULTI_WRITER,
	} {
		r.Capabilities = append(r.Capabilities, &spec.ControllerServiceCapability{
			Type: &spec.ControllerServiceCapability_Rpc{Rpc: &spec.ControllerServiceCapability_RPC{Type: can}}})
	}
	return r, nil
}

// idFor returns the name that a volume or snapshot has in the colony. CSI allows almost any name.
func idFor(name string) string {
	const longest = 128
	if volumes.CheckName(name) == nil && len(name) <= longest {
		return name
	}
	return fmt.Sprintf("csi-%.16x", sha256.Sum256([]byte(name)))
}

// sizeOf returns the size that a range asks for; 0: no limit.
func sizeOf(r *spec.CapacityRange) (int64, error) {
	least, most := r.GetRequiredBytes(), r.GetLimitBytes()
	if least < 0 || most < 0 || most > 0 && most < least {
		return 0, invalid("no size lies between %d and %d bytes", least, most)
	}
	size := cmp.Or(least, most)
	if err := (volumes.Options{Size: size}).Check(); err != nil {
		return 0, status.Error(codes.OutOfRange, err.Error())
	}
	return size, nil
}

// optionsOf reads the parameters of a storage class.
func optionsOf(parameters map[string]string) (volumes.Options, error) {
	own := map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(parameters)) {
		if key == "copies" {
			own[key] = parameters[key]
		} else if !strings.HasPrefix(key, "csi.storage.k8s.io/") {
			return volumes.Options{}, invalid("unknown parameter %.100q: there is only copies; size and sharing follow from the claim", key)
		}
	}
	return volumes.ParseOptions(own)
}

// CreateVolume makes an empty volume, or one with the files of a snapshot.
func (d *Driver) CreateVolume(ctx context.Context, req *spec.CreateVolumeRequest) (*spec.CreateVolumeResponse, error) {
	if req.Name == "" || len(req.VolumeCapabilities) == 0 {
		return nil, invalid("a volume needs a name and capabilities")
	}
	source := req.VolumeContentSource
	if source != nil && source.GetSnapshot().GetSnapshotId() == "" || len(req.MutableParameters) > 0 {
		return nil, invalid("a volume has no mutable parameters, and no other source than a snapshot")
	}
	o, err1 := optionsOf(req.Parameters)
	size, err2 := sizeOf(req.CapacityRange)
	shared, err3 := sharedBy(req.VolumeCapabilities)
	if err := cmp.Or(err1, err2, err3); err != nil {
		return nil, err
	}
	o.Size, o.Shared = size, shared
	id := idFor(req.Name)
	unlock, err := d.lock(ctx, id)
	if err != nil {
		return nil, err
	}
	defer unlock()
	v, err := d.volumes.Get(ctx, id)
	if err == nil {
		err = d.checkOrigin(ctx, v, source.GetSnapshot().GetSnapshotId())
	}
	switch most := req.CapacityRange.GetLimitBytes(); {
	case errors.Is(err, honeyant.NotExist) && source != nil:
		err = d.restore(ctx, source.GetSnapshot().SnapshotId, id, o)
	case err == nil && v.Size >= req.CapacityRange.GetRequiredBytes() && (most == 0 || v.Size > 0 && v.Size <= most):
		o.Size = v.Size
	}
	if err == nil || errors.Is(err, honeyant.NotExist) && source == nil {
		v, err = d.volumes.Create(ctx, id, o) // it compares the options of one that exists
	}
	if err != nil {
		return nil, err
	}
	return &spec.CreateVolumeResponse{Volume: &spec.Volume{VolumeId: id, CapacityBytes: v.Size, ContentSource: source}}, nil
}

// checkOrigin refuses a volume that was not made from that snapshot; "" stands for none. If its
// origin is unknown, it can only rule out a snapshot that is missing, or is of the volume itself.
func (d *Driver) checkOrigin(ctx context.Context, v volumes.Volume, from string) error {
	fits := v.Origin == volumes.FromSnapshot(from)
	if from == "" {
		fits = v.Origin == "" || v.Origin == volumes.MadeEmpty
	} else if v.Origin == "" {
		s, err := d.snapshot(ctx, from)
		if err != nil {
			return err
		}
		fits = sourceOf(s) != "" && sourceOf(s) != v.Name
	}
	if !fits {
		return status.Errorf(codes.AlreadyExists, "there is a volume %s with another source; choose another name", v.Name)
	}
	return nil
}

// DeleteVolume moves a volume to the trash.
func (d *Driver) DeleteVolume(ctx context.Context, req *spec.DeleteVolumeRequest) (*spec.DeleteVolumeResponse, error) {
	err := need("the volume's ID", req.VolumeId)
	if volumes.CheckName(req.VolumeId) == nil {
		err = unless(honeyant.NotExist, d.volumes.Remove(ctx, req.VolumeId))
	}
	if errors.Is(err, honeyant.Conflict) { // it is in use
		err = status.Error(codes.FailedPrecondition, err.Error())
	}
	return &spec.DeleteVolumeResponse{}, err
}

// ControllerExpandVolume raises the quota of a volume.
func (d *Driver) ControllerExpandVolume(ctx context.Context, req *spec.ControllerExpandVolumeRequest) (*spec.ControllerExpandVolumeResponse, error) {
	size, err := sizeOf(req.CapacityRange)
	if err == nil && (size == 0 || req.VolumeId == "") {
		err = invalid("an expansion needs the volume's ID and a size")
	}
	if err != nil {
		return nil, err
	}
	v, err := d.find(ctx, req.VolumeId)
	if err == nil && v.Size > 0 && v.Size < size { // one without a limit is large enough
		v, err = d.volumes.Resize(ctx, v.Name, size)
	}
	return &spec.ControllerExpandVolumeResponse{CapacityBytes: max(size, v.Size)}, err
}

// ValidateVolumeCapabilities tells whether a volume can be mounted in the given ways.
func (d *Driver) ValidateVolumeCapabilities(ctx context.Context, req *spec.ValidateVolumeCapabilitiesRequest) (*spec.ValidateVolumeCapabilitiesResponse, error) {
	if req.VolumeId == "" || len(req.VolumeCapabilities) == 0 {
		return nil, invalid("the volume's ID and capabilities are needed")
	}
	v, err := d.find(ctx, req.VolumeId)
	if err != nil {
		return nil, err
	}
	r := &spec.ValidateVolumeCapabilitiesResponse{}
	switch shared, err := sharedBy(req.VolumeCapabilities); {
	case err != nil:
		r.Message = status.Convert(err).Message()
	case shared && !v.Shared:
		r.Message = "the volume was made for one machine at a time"
	default:
		r.Confirmed = &spec.ValidateVolumeCapabilitiesResponse_Confirmed{VolumeCapabilities: req.VolumeCapabilities}
	}
	return r, nil
}

// ListVolumes lists the volumes by name.
func (d *Driver) ListVolumes(ctx context.Context, req *spec.ListVolumesRequest) (*spec.ListVolumesResponse, error) {
	all, err := d.volumes.List(ctx)
	if err != nil {
		return nil, err
	}
	r := &spec.ListVolumesResponse{}
	all, r.NextToken, err = page(all, func(v volumes.Volume) string { return v.Name }, req.StartingToken, req.MaxEntries)
	for _, v := range all {
		r.Entries = append(r.Entries, &spec.ListVolumesResponse_Entry{Volume: &spec.Volume{VolumeId: v.Name, CapacityBytes: v.Size}})
	}
	return r, err
}

// page cuts a part out of a list. A token is a name, so changes between pages shift nothing.
func page[T any](all []T, name func(T) string, token string, most int32) (part []T, next string, err error) {
	const prefix = "from:"
	from, ours := strings.CutPrefix(token, prefix)
	if most < 0 {
		return nil, "", invalid("the number of entries is negative")
	}
	if token != "" && !ours {
		return nil, "", status.Errorf(codes.Aborted, "%.100q is no token of this driver; list from the start", token)
	}
	part = slices.DeleteFunc(all, func(one T) bool { return name(one) < from })
	slices.SortFunc(part, func(a, b T) int { return cmp.Compare(name(a), name(b)) })
	if most > 0 && len(part) > int(most) {
		return part[:most], prefix + name(part[most]), nil
	}
	return part, "", nil
}
