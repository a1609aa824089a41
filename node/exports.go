package node

import (
	"context"

	"github.com/honeyant/honeyant/frontend/nfs"
	"github.com/honeyant/honeyant/node/exports"
	"github.com/honeyant/honeyant/volume"
)

func (n *Node) openExports(context.Context) error {
	n.exports = exports.Open(exports.Options{
		Dir: n.path, Level: n.level, Log: n.log, Address: n.address.get, Locate: n.mounts.Locate, Volume: n.mounts.Use, Server: n.newNFSServer,
	})
	return nil
}

// newNFSServer serves the volume of the mounts, so that both share buffers, leases and locks.
func (n *Node) newNFSServer(ctx context.Context, v *volume.Volume) (*nfs.Server, error) {
	inherited, err := n.mounts.Locks()
	if err != nil {
		return nil, err
	}
	return nfs.New(ctx, nfs.Options{
		Volume: v, Settings: n.doer, Cluster: n.identity.Cluster(), Node: n.identity.Self(),
		Memory: n.pools.FUSE, Inherited: inherited, Log: n.log, KeepsLocks: func() bool { return n.level() >= 2 },
	})
}
