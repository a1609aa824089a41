package daemon

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/meta"
)

// audit connects the commands' audit to the parts that are made before the commands.
type audit struct{ node *Node }

// watch is a metaclient.Watch.
func (a audit) watch(ctx context.Context, caller honeyant.NodeID, op meta.Op) func(error) {
	return a.node.commands.WatchOp(ctx, caller, op)
}

// Do is the tracker's meta.Doer.
func (a audit) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	return a.node.commands.DoForTracker(ctx, op)
}

// serve answers handlers.MethodAudit.
func (a audit) serve(_ context.Context, peer honeyant.NodeID, _ rpc.Method, req []byte) ([]byte, error) {
	return nil, a.node.commands.ServeAudit(peer, req)
}
