package daemon

import (
	"context"
	"encoding/json"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon/exports"
	"github.com/honeyant/honeyant/filesystem/nfs"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/internal/rpc"
)

func (n builder) openExports(context.Context) error {
	n.exports = exports.Open(exports.Options{
		Dir: n.path, Log: n.log, Address: n.address.get, Locate: n.mounts.Locate, Volume: n.mounts.Use, Server: n.newNFSServer,
	})
	return nil
}

// newNFSServer serves the volume of the mounts, so that both share buffers, leases and locks.
func (n *Node) newNFSServer(ctx context.Context, v *vfs.Volume) (*nfs.Server, error) {
	if n.isClient() { // all exports share the key that signs their file handles
		return nil, honeyant.ClientRefusal("an NFS export")
	}
	inherited, err := n.mounts.Locks()
	if err != nil {
		return nil, err
	}
	return nfs.New(ctx, nfs.Options{
		Volume: v, Settings: n.doer, Cluster: n.identity.Cluster(), Node: n.identity.Self(),
		Memory: n.pools.FUSE, Inherited: inherited, Log: n.log,
	})
}

// methodExports asks a node for its exports: a list of api.ExportStatus as JSON.
const methodExports = cluster.MethodFree + 16

// exportList tells the exports to status and the dashboard, which poll and must recall no lease.
type exportList struct {
	self    honeyant.NodeID
	control rpc.Caller
	known   func() *honeyant.Map // this node's newest map
	peek    func(context.Context) ([]api.ExportStatus, error)
}

func (el *exportList) own(ctx context.Context, _ api.None) ([]api.ExportStatus, error) {
	return el.peek(ctx)
}

func (el *exportList) serve(ctx context.Context, _ honeyant.NodeID, _ rpc.Method, _ []byte) ([]byte, error) {
	list, err := el.peek(ctx)
	if err != nil {
		return nil, err
	}
	return json.Marshal(list)
}

// all returns the exports of each machine that answers, by ID.
func (el *exportList) all(ctx context.Context, _ api.None) (map[string][]api.ExportStatus, error) {
	return askEveryone[[]api.ExportStatus](ctx, el.self, el.known(), el.control, methodExports, el.serve), nil
}
