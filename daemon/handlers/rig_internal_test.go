package handlers

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/fsck"
	"github.com/honeyant/honeyant/meta/raft"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/maintenance"
)

// rig has real metadata and a volume on three machines, in fake time. It plays the rest of a node.
type rig struct {
	t       *testing.T
	ctx     context.Context
	colony  *vfstest.Cluster
	direct  meta.Doer
	volume  *vfs.Volume
	tracker *fakeTracker
	mounts  *fakeMounts
	paths   *paths
	level   wire.Level
}

func withRig(t *testing.T, test func(r *rig)) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewCluster(t, 3, 1<<30)
		r := &rig{t: t, ctx: t.Context(), colony: c, direct: c.Leader.Direct(), volume: c.Open(t, nil), level: wire.Newest}
		r.tracker, r.mounts = &fakeTracker{m: c.Map(), committed: r.committed}, &fakeMounts{v: r.volume}
		r.paths = &paths{mounts: r.mounts}
		test(r)
	})
}

func (r *rig) levelNow() wire.Level { return r.level }

// The rig is the applied State.

func (r *rig) Query(op meta.Op) (meta.Reply, error)               { return r.direct.Do(r.ctx, op) }
func (r *rig) View() kv.Reader                                    { return r.colony.State() }
func (r *rig) Check(context.Context, int64) ([]fsck.Fault, error) { return nil, nil }
func (r *rig) PolicyChanges() uint64                              { return 0 }

func (r *rig) ok(_ any, err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// put writes a file, with its directories.
func (r *rig) put(path string, data []byte) {
	r.t.Helper()
	r.ok((&fileCommands{mounts: r.mounts}).putFile(r.ctx, api.PutRequest{Path: path, Data: data}))
	r.ok(nil, r.volume.Sync(r.ctx))
}

// committed returns the nodes and stores as the metadata has them.
func (r *rig) committed() *honeyant.Map {
	r.t.Helper()
	reply, err := meta.Do(r.ctx, r.direct, &meta.ListNodes{})
	r.ok(reply, err)
	return &reply.Map
}

func wantError(t *testing.T, err error, kind honeyant.Kind, text string) {
	t.Helper()
	if !errors.Is(err, kind) || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %v with %q", err, kind, text)
	}
}

var discard = slog.New(slog.DiscardHandler)

type fakeTracker struct {
	m       *honeyant.Map
	reports []cluster.NodeReport
	levels  cluster.LevelState
	skipped bool

	committed func() *honeyant.Map
}

func (f *fakeTracker) Map() *honeyant.Map                                 { return f.m }
func (f *fakeTracker) Reports() []cluster.NodeReport                      { return f.reports }
func (f *fakeTracker) Refresh()                                           {}
func (f *fakeTracker) Sync(context.Context)                               { f.m = f.committed() }
func (f *fakeTracker) Levels(context.Context) (cluster.LevelState, error) { return f.levels, nil }
func (f *fakeTracker) SkipCalm()                                          { f.skipped = true }

// fakeQuorum is a list of members, with a mirror that is in sync.
type fakeQuorum []raft.Member

func (q fakeQuorum) Members() ([]raft.Member, error) { return slices.Clone(q), nil }
func (fakeQuorum) MirrorState() (bool, time.Time)    { return true, time.Time{} }

// threeVoters are all healthy for consensus; found is what the judge says.
func threeVoters(found verdicts) *voters {
	var q fakeQuorum
	for id := range honeyant.NodeID(3) {
		q = append(q, raft.Member{Node: id + 1, Role: honeyant.RoleVoter, Healthy: true, CaughtUp: true})
	}
	return &voters{self: 1, quorum: q, fitness: func(context.Context, bool) verdicts { return found }}
}

// newLeader is a leader whose jobs have not started yet.
type newLeader struct{}

func (newLeader) Jobs() (*maintenance.Service, bool)   { return nil, false }
func (newLeader) Backups() (*backup.Maker, bool)       { return nil, false }
func (newLeader) Snapshots() (*snapshot.Manager, bool) { return nil, false }
func (newLeader) Watcher() (*alerts.Watcher, bool)     { return nil, false }
func (newLeader) MapChanged()                          {}

// fakeMounts has the volume at /mnt.
type fakeMounts struct {
	v       *vfs.Volume
	missing []api.MissingMount
}

func (f *fakeMounts) Use(context.Context) (*vfs.Volume, error) { return f.v, nil }
func (f *fakeMounts) Current() *vfs.Volume                     { return f.v }
func (f *fakeMounts) Missing() []api.MissingMount              { return f.missing }
func (f *fakeMounts) Status() []api.MountStatus                { return []api.MountStatus{{Path: "/mnt"}} }

func (f *fakeMounts) Locate(path string) (string, error) {
	if path != "/mnt" && !strings.HasPrefix(path, "/mnt/") {
		return "", honeyant.E("", honeyant.Invalid, path, errors.New("not in a mount"))
	}
	return strings.TrimPrefix(path[len("/mnt"):], "/"), nil
}

// askOf asks a leader that has these commands. As over the network, they get and give JSON.
func askOf(methods api.Methods) askFunc {
	return func(ctx context.Context, name string, params, result any) error {
		if methods[name] == nil {
			return honeyant.E("", honeyant.Unsupported, name, nil)
		}
		return Call(ctx, methods[name], params, result)
	}
}

type callerFunc func(ctx context.Context, to honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error)

func (f callerFunc) Call(ctx context.Context, to honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
	return f(ctx, to, m, req)
}
