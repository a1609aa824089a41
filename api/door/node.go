// A gateway that serves the colony's sites commands the daemon of one node. It needs only this
// much of the daemon's API.

package door

import (
	"context"
	"path/filepath"

	"github.com/honeyant/honeyant/api"
)

// Node is the daemon of a node's directory.
type Node struct {
	*api.Client
	Socket string
}

// NewNode connects nothing yet.
func NewNode(dir string) Node {
	return Node{api.NewClient(dir), filepath.Join(dir, api.SocketName)}
}

// MountPoints returns the configured mounts, those that are there first.
func (n Node) MountPoints(ctx context.Context) ([]string, error) {
	var mounts api.MountsStatus
	err := api.MountsMethod.Query(ctx, n.Call, &mounts)
	for _, m := range mounts.Missing {
		mounts.Mounted = append(mounts.Mounted, m.Path)
	}
	return mounts.Mounted, err
}
