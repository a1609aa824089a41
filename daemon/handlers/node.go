// Package handlers implements the methods of a node's command socket, including those forwarded to
// the leader. Package daemon opens their dependencies and serves them.
//
// Each family of commands is a small struct with only the dependencies that it needs. To add a
// command, declare an endpoint.Method beside its request and reply types, write a method of its
// family, and bind the two in methods.go. families.go makes the families from a Node.
package handlers

import (
	"context"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/cluster/consistency"
	"github.com/honeyant/honeyant/cluster/health"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/daemon/drill"
	"github.com/honeyant/honeyant/daemon/lossbook"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/hosting/forward"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/meta/metaclient"
	"github.com/honeyant/honeyant/meta/raft"
	"github.com/honeyant/honeyant/storage/placement"
)

// Node holds the dependencies of the commands. All must be set before the first call.
type Node struct {
	Dir      string
	Log      *slog.Logger
	Began    time.Time
	Config   *config.Config
	Identity *cluster.Identity

	Agent   *cluster.Agent
	Tracker *cluster.Tracker
	Control *rpc.Client // asks other nodes
	Quorum  *raft.Node
	Roll    syncx.Turn // one change at a time of who votes or who belongs to the colony
	Leader  *meta.Leader
	State   State
	Meta    *metaclient.Admin // operations, wherever the leader is

	Leading Leading
	Defects *worker.Defects
	Reserve *placement.ReserveSwitch // may be nil
	Losses  *lossbook.Book
	Mounts  Mounts
	Buckets *buckets.Table
	Drill   *drill.Drill
	// Long returns the table of long commands, or nil if this node does not lead.
	Long func() *job.Table
	// Resumed is Mounts.Use, but fails until the open files of the last daemon are open again.
	Resumed func(context.Context) (*vfs.Volume, error)
	// Devices returns the minor device numbers of the mounts.
	Devices func(context.Context) ([]uint32, error)
	// Counted returns the use of a named volume that the Docker engine has announced.
	Counted func(name string) volumes.Use
	// Offer is forward.Forwarder.Offer.
	Offer func(forward.Route, time.Duration)
	// Findings returns more for this machine's status. It may be nil.
	Findings func() []alerts.Finding

	TrashListing syncx.Turn // see trash.Bin; many browsers may ask at once

	LeaderNow func() honeyant.NodeID // 0: nobody
	Level     func() wire.Level
	Address   func() string       // where the others reach this node
	Facts     func() alerts.Facts // what is known of the machine
	Exports   func(context.Context, api.None) ([]api.ExportStatus, error)
	Memory    func() api.MemoryStatus
	// Examine asks a node, which may be this one, to test its disks.
	Examine func(context.Context, honeyant.NodeID) (health.Report, error)
	// Fitness returns the judge's verdicts. With fresh it may wait a moment for new reports.
	Fitness func(ctx context.Context, fresh bool) map[honeyant.NodeID]health.Verdict
	// HandOver gives the leadership to another voter.
	HandOver func(context.Context) error
	// Verify has all nodes read their copies of the metadata, and lists what is wrong.
	Verify func(context.Context) []string
	// Referee returns what compares those copies, or nil if this node does not lead.
	Referee func() *consistency.Referee

	once  sync.Once
	wired families
}

// families wires the commands at the first call.
func (n *Node) families() *families {
	n.once.Do(func() {
		n.wired.wireLeader(n)
		n.wired.wireLocal(n)
	})
	return &n.wired
}

// leads reports whether this node leads. Its epoch ends a moment later.
func (n *Node) leads() bool {
	_, open := n.Leader.Epoch()
	return open && n.Quorum.IsLeader()
}

// encryption is api.NodeStatus.Encryption of this node.
func (n *Node) encryption() string {
	if n.Config.KeyFile == "" {
		return "off"
	}
	return "on"
}

// Local are all commands of the socket: this node's, and the leader's, wherever it is.
func (n *Node) Local() api.Methods { return n.families().localMethods() }

// ForUser returns the commands that any user of the machine may run.
func (n *Node) ForUser(who acl.Caller) api.Methods {
	return n.families().users.forUser(who, n.Local())
}

// ServeForwarded answers commands that other nodes pass on. Only its result needs the dependencies.
func (n *Node) ServeForwarded() rpc.Handler {
	return func(ctx context.Context, peer honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
		return n.families().relay.serve(ctx, peer, m, req)
	}
}

// ServeFacts answers MethodFacts.
func (n *Node) ServeFacts(ctx context.Context, peer honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
	return n.families().facts.serve(ctx, peer, m, req)
}

// ServeUse answers MethodUse.
func (n *Node) ServeUse(ctx context.Context, name []byte) ([]byte, error) {
	return n.families().volumes.uses.serve(ctx, name)
}

// AskLeader runs a leader's command from here.
func (n *Node) AskLeader(ctx context.Context, name string, params, result any) error {
	return n.families().relay.ask(ctx, name, params, result)
}

// AtLeader reads the leader's applied state, and so recalls no lease.
func (n *Node) AtLeader() meta.Doer { return atLeader{n.AskLeader, n.Level} }

// Find finds a node by ID or name in the leader's map.
func (n *Node) Find(text string) (honeyant.Node, *honeyant.Map, error) {
	return n.families().roster.find(text)
}

// Members lists the members of consensus. Only those that can help to commit are healthy.
func (n *Node) Members(ctx context.Context) ([]raft.Member, error) {
	return n.families().voters.members(ctx)
}

// CreateToken makes a token with which machines join, on the leader.
func (n *Node) CreateToken(ctx context.Context, req api.TokenRequest) (api.Join, error) {
	return n.families().tokens.createToken(withCaller(ctx, n.Identity.Self()), req)
}

// SetPolicy changes the given keys of the policy at a path, and returns the result.
func (n *Node) SetPolicy(ctx context.Context, req PolicyRequest) (api.PolicyStatus, error) {
	return n.families().policies.setPolicy(ctx, req)
}

// PolicyChanges counts the changes after which chunks may want other copies.
func (n *Node) PolicyChanges() uint64 { return n.families().trees.policyChanges() }

// LossPath returns the path of a loss, if known.
func (n *Node) LossPath(ctx context.Context, l vfs.Loss) string {
	one := LostWrite(0, l)
	return strings.TrimPrefix(orInode(n.families().losses.locate(ctx, &one), l.Ino), ".../")
}

// NewWatcher returns a watcher of the colony's health, for one leadership.
func (n *Node) NewWatcher() *alerts.Watcher { return n.families().health.newWatcher() }

// NewSurvivor returns what sends this node's alert if no leader is left. own reads its metadata.
func (n *Node) NewSurvivor(own meta.Doer) *alerts.Survivor {
	return &alerts.Survivor{Name: human.Machine(n.Identity.Self().String(), n.Config.Name), Meta: own, Heard: n.Agent.Heard,
		Look: n.families().outage.look, File: filepath.Join(n.Dir, "outage-told"), Log: n.Log}
}

// Steer returns the pause and the pace that the operator has set for a job.
func (n *Node) Steer(job worker.Job) (paused bool, pace float64) {
	return n.families().workers.steer(job)
}

// Trash returns the trash, on the leader.
func (n *Node) Trash() trash.Bin { return n.families().leaderTrash.bin() }
