// Package csi serves the Container Storage Interface for a colony. A CSI volume is one of package
// volumes, and publishing it is a bind mount from the daemon's mount. So no byte passes through the
// driver, and pods do not notice its end.
//
// Invariants:
//
//	C1  The driver keeps no state that it needs: the colony and the table of mounts have it all.
//	C2  The machine owns a volume before the first writable mount of it appears, unless the volume
//	    is shared, and gives it up when the last one has gone and nothing else writes (volumes.Use).
//	C3  It never takes a volume back while a mount that lost it is left: that would lift the fence.
package csi

import (
	"context"
	"errors"
	"sync"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/internal/version"
)

// Name is what storage classes call the driver.
const Name = "honeyant"

// Driver is the three services of CSI. It is safe for concurrent use.
type Driver struct {
	spec.UnimplementedIdentityServer
	spec.UnimplementedControllerServer
	spec.UnimplementedNodeServer

	node, mount string
	daemon      *api.Client
	volumes     *volumes.Client

	working  sync.Map // by volume: a channel that is closed when the present call on it ends
	entered  sync.Map // by target: the colony lists this machine as a user, so a repeat costs nothing
	restores sync.Map // by new volume: the ID of its restore, so that a later call hears of a failure
}

// New returns the driver of a node, whose daemon has the colony mounted at mount.
func New(node, mount string, daemon *api.Client) *Driver {
	return &Driver{node: node, mount: mount, daemon: daemon, volumes: volumes.New(mount, daemon)}
}

// GetPluginInfo implements the identity service.
func (d *Driver) GetPluginInfo(context.Context, *spec.GetPluginInfoRequest) (*spec.GetPluginInfoResponse, error) {
	return &spec.GetPluginInfoResponse{Name: Name, VendorVersion: version.Text()}, nil
}

// GetPluginCapabilities implements the identity service.
func (d *Driver) GetPluginCapabilities(context.Context, *spec.GetPluginCapabilitiesRequest) (*spec.GetPluginCapabilitiesResponse, error) {
	return &spec.GetPluginCapabilitiesResponse{Capabilities: []*spec.PluginCapability{
		{Type: &spec.PluginCapability_Service_{Service: &spec.PluginCapability_Service{Type: spec.PluginCapability_Service_CONTROLLER_SERVICE}}},
		{Type: &spec.PluginCapability_VolumeExpansion_{VolumeExpansion: &spec.PluginCapability_VolumeExpansion{Type: spec.PluginCapability_VolumeExpansion_ONLINE}}},
	}}, nil
}

// Probe fails while the daemon does not answer.
func (d *Driver) Probe(ctx context.Context, _ *spec.ProbeRequest) (*spec.ProbeResponse, error) {
	if err := d.daemon.Ping(ctx); err != nil {
		return nil, status.Error(codes.FailedPrecondition, err.Error())
	}
	return &spec.ProbeResponse{Ready: wrapperspb.Bool(true)}, nil
}

// lock waits until no other call works on a volume.
func (d *Driver) lock(ctx context.Context, id string) (unlock func(), err error) {
	mine := make(chan struct{})
	for {
		other, taken := d.working.LoadOrStore(id, mine)
		if !taken {
			return func() { d.working.Delete(id); close(mine) }, nil
		}
		select {
		case <-other.(chan struct{}):
		case <-ctx.Done():
			return nil, status.Errorf(codes.Aborted, "another call works on the volume %s", id)
		}
	}
}

// find returns a volume that can be used.
func (d *Driver) find(ctx context.Context, id string) (volumes.Volume, error) {
	if volumes.CheckName(id) != nil {
		return volumes.Volume{}, status.Errorf(codes.NotFound, "there is no volume %.200q; a volume's ID is its name in %s", id, d.volumes.Path(""))
	}
	v, err := d.volumes.Get(ctx, id)
	if err == nil && v.Removing {
		err = status.Errorf(codes.NotFound, "the volume %s is being removed", id)
	}
	return v, err
}

func invalid(format string, args ...any) error {
	return status.Errorf(codes.InvalidArgument, format, args...)
}

// need returns an error if a field is missing.
func need(field, value string) error {
	if value == "" {
		return invalid("%s is missing", field)
	}
	return nil
}

// unless returns err, or nil if it is of that kind.
func unless(kind honeyant.Kind, err error) error {
	if errors.Is(err, kind) {
		return nil
	}
	return err
}

var kindCodes = map[honeyant.Kind]codes.Code{
	honeyant.NotExist: codes.NotFound, honeyant.Exist: codes.AlreadyExists, honeyant.Invalid: codes.InvalidArgument,
	honeyant.NoSpace: codes.ResourceExhausted, honeyant.Quota: codes.ResourceExhausted, honeyant.Conflict: codes.Aborted,
	honeyant.ReadOnly: codes.FailedPrecondition, honeyant.Unsupported: codes.FailedPrecondition,
	honeyant.Unavailable: codes.Unavailable, honeyant.Permission: codes.PermissionDenied,
}

// coded gives an error its code. The code tells the kubelet whether a call may have had an effect.
func coded(ctx context.Context, err error) error {
	if _, ok := status.FromError(err); ok {
		return err
	}
	if ctx.Err() != nil {
		return status.Error(status.FromContextError(ctx.Err()).Code(), err.Error())
	}
	for kind, code := range kindCodes {
		if errors.Is(err, kind) {
			return status.Error(code, err.Error())
		}
	}
	return status.Error(codes.Internal, err.Error())
}
