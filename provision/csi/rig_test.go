package csi

import (
	"context"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/provision/localcluster"
)

const (
	once    = spec.VolumeCapability_AccessMode_SINGLE_NODE_MULTI_WRITER
	onePod  = spec.VolumeCapability_AccessMode_SINGLE_NODE_SINGLE_WRITER
	many    = spec.VolumeCapability_AccessMode_MULTI_NODE_MULTI_WRITER
	readers = spec.VolumeCapability_AccessMode_MULTI_NODE_READER_ONLY
)

// machine is a machine of a real colony with its driver.
type machine struct {
	*localcluster.Machine
	spec.ControllerClient
	spec.NodeClient
	driver *Driver
	socket string
}

func startMachines(t *testing.T, count int) (all []*machine) {
	if testing.Short() {
		t.Skip("make suite NAME=mounts runs this")
	}
	for _, m := range localcluster.Start(t, localcluster.Options{Machines: count}).Machines {
		d := New(m.Name, m.Mount, api.NewClient(m.Dir))
		socket := m.Dir + "-csi.sock"
		conn := serve(t, d, socket, t.Output())
		all = append(all, &machine{m, spec.NewControllerClient(conn), spec.NewNodeClient(conn), d, socket})
	}
	return all
}

func serve(t *testing.T, d *Driver, socket string, log io.Writer) *grpc.ClientConn {
	var server sync.WaitGroup
	serving, ended := context.WithCancel(t.Context())
	server.Go(func() {
		defer ended()
		if err := d.Serve(t.Context(), socket, slog.New(slog.NewTextHandler(log, nil))); err != nil {
			t.Error(err)
		}
	})
	soon := grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: time.Millisecond, Multiplier: 2, MaxDelay: time.Second}, MinConnectTimeout: time.Minute}
	conn, err := grpc.NewClient("unix://"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithConnectParams(soon))
	must(t, err)
	t.Cleanup(func() { conn.Close(); server.Wait() })
	_, err = spec.NewIdentityClient(conn).GetPluginInfo(serving, &spec.GetPluginInfoRequest{}, grpc.WaitForReady(true))
	must(t, err)
	return conn
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func refused(t *testing.T, err error, code codes.Code, text string) {
	t.Helper()
	if status.Code(err) != code || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %v with %q", err, code, text)
	}
}

func capability(mode spec.VolumeCapability_AccessMode_Mode, options ...string) *spec.VolumeCapability {
	return &spec.VolumeCapability{AccessMode: &spec.VolumeCapability_AccessMode{Mode: mode},
		AccessType: &spec.VolumeCapability_Mount{Mount: &spec.VolumeCapability_MountVolume{MountFlags: options}}}
}

func request(name string, mode spec.VolumeCapability_AccessMode_Mode, size int64) *spec.CreateVolumeRequest {
	return &spec.CreateVolumeRequest{Name: name, VolumeCapabilities: []*spec.VolumeCapability{capability(mode)}, CapacityRange: &spec.CapacityRange{RequiredBytes: size}}
}

func (m *machine) create(req *spec.CreateVolumeRequest) error {
	_, err := m.CreateVolume(context.Background(), req)
	return err
}

// at returns the target path of a pod, or a file in it.
func (m *machine) at(pod string, file ...string) string {
	return filepath.Join(m.Dir+"-"+pod, filepath.Join(file...))
}

func (m *machine) publishing(volume, pod string, c *spec.VolumeCapability) *spec.NodePublishVolumeRequest {
	return &spec.NodePublishVolumeRequest{VolumeId: volume, TargetPath: m.at(pod), VolumeCapability: c}
}

func (m *machine) publish(volume, pod string, c *spec.VolumeCapability) error {
	_, err := m.NodePublishVolume(context.Background(), m.publishing(volume, pod, c))
	return err
}

func (m *machine) unpublish(volume, pod string) error {
	_, err := m.NodeUnpublishVolume(context.Background(), &spec.NodeUnpublishVolumeRequest{VolumeId: volume, TargetPath: m.at(pod)})
	return err
}

// owner returns the name of the machine that owns a volume.
func (m *machine) owner(t *testing.T, volume string) string {
	t.Helper()
	o, err := m.driver.daemon.Ownership(t.Context(), m.driver.volumes.Path(volume))
	must(t, err)
	return o.Name
}

func write(path, text string) error { return os.WriteFile(path, []byte(text), 0o644) }

func holds(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("%s has %.40q, %v; want %.40q", path, got, err, want)
	}
}
