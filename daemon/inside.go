package daemon

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/filesystem/vfs"
)

// In-process equivalents of the command socket and the mounts.

// Self is this node's ID.
func (n *Node) Self() honeyant.NodeID { return n.identity.Self() }

// Map returns the newest map of the colony that this node knows, nil before the first. Never change
// it.
func (n *Node) Map() *honeyant.Map { return n.agent.Map() }

// Leads reports whether this node leads the metadata, as far as it knows.
func (n *Node) Leads() bool {
	_, ok := n.leader.Epoch()
	return ok && n.quorum.IsLeader()
}

// Volume returns the volume that all mounts of this node share; Close ends it. Kinds: Unavailable
// while no leader is found.
func (n *Node) Volume(ctx context.Context) (*vfs.Volume, error) { return n.mounts.Use(ctx) }

// SetPolicy is the command policy.set for a path below the root of the volume instead of a mount.
func (n *Node) SetPolicy(ctx context.Context, req handlers.PolicyRequest) error {
	req.InVolume = true
	_, err := n.commands.SetPolicy(ctx, req)
	return err
}

// Command runs a command of the socket; params and result are Go values of what it takes and
// answers, result may be nil. Kind Unsupported if there is no such command.
func (n *Node) Command(ctx context.Context, name string, params, result any) error {
	method, ok := n.commands.Audited(n.methods())[name]
	if !ok {
		return honeyant.E("node.Command", honeyant.Unsupported, name, nil)
	}
	if params == nil {
		params = api.None{}
	}
	return handlers.Call(ctx, method, params, result)
}
