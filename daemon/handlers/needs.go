package handlers

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/fsck"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/raft"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/maintenance"
)

// State is the metadata as far as this node has applied them: committed, but perhaps old.
type State interface {
	Query(op meta.Op) (meta.Reply, error)
	View() kv.Reader
	// Check verifies a copy of the state within a memory budget in bytes.
	Check(ctx context.Context, memory int64) ([]fsck.Fault, error)
	// PolicyChanges counts the changes of policies.
	PolicyChanges() uint64
}

// Leading gives access to the parts that run only on the leader.
type Leading interface {
	Jobs() (*maintenance.Service, bool)
	Backups() (*backup.Maker, bool)
	Snapshots() (*snapshot.Manager, bool)
	Watcher() (*alerts.Watcher, bool)
	// MapChanged wakes the jobs after a change of the map.
	MapChanged()
}

// Mounts are what is mounted on this machine.
type Mounts interface {
	// Use returns the volume that all mounts share, and opens it if need be; Current returns nil
	// then.
	Use(ctx context.Context) (*vfs.Volume, error)
	Current() *vfs.Volume
	// Locate converts a local path to a path from the volume's root.
	Locate(path string) (rel string, err error)
	Missing() []api.MissingMount
	Status() []api.MountStatus
}

// tracker is the part of cluster.Tracker that commands use. Its map is nil unless this node leads.
type tracker interface {
	Map() *honeyant.Map
	Reports() []cluster.NodeReport
	Refresh()
	Sync(context.Context)
	Levels(context.Context) (cluster.LevelState, error)
	SkipCalm()
}

// quorum is the part of raft.Node that commands use.
type quorum interface {
	Members() ([]raft.Member, error)
	MirrorState() (inSync bool, since time.Time)
}

// leaseTable is the part of meta.Leader that tells who holds leases.
type leaseTable interface {
	Sessions() []meta.SessionStatus
	Holders(lease.OpenFile) []lease.Holder
	Wanted() []lease.Wanted
}

// applied answers reads from this replica's applied state, which is committed but may be old.
type applied struct{ state State }

// Do implements meta.Doer.
func (a applied) Do(_ context.Context, op meta.Op) (meta.Reply, error) { return a.state.Query(op) }
