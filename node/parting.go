package node

import (
	"context"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/rpc"
	"github.com/honeyant/honeyant/rpc/wire"
)

// methodParting announces that a node is stopping. When many stop together, the first would take
// away the quorum and stores that the others need to flush. So each asks the others to flush first.
const methodParting = cluster.MethodFree + 1

// partingTurn bounds one call. A node that keeps running gets one turn; one that is also stopping
// gets more, up to closeDeadline.
const partingTurn = 2 * time.Second

// partingReply is what a node says to one that is about to stop.
type partingReply struct {
	More bool // it stops as well, and has not written everything: ask again
}

func (r *partingReply) fields(c *wire.Codec) { c.Bool(&r.More) }

// serveParting writes out what this node's mounts hold.
func (n *Node) serveParting(ctx context.Context, _ honeyant.NodeID, _ rpc.Method, _ []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, partingTurn)
	defer cancel()
	r := partingReply{More: n.mounts.Sync(ctx)}
	return n.level().Marshal(r.fields), nil
}

// part asks the other nodes to flush before this one stops.
func (n *Node) part(ctx context.Context) {
	if !n.joined() || n.Fault() != nil {
		return
	}
	m := n.agent.Map()
	if m == nil {
		return
	}
	var others sync.WaitGroup
	for _, one := range m.Nodes {
		if one.ID == n.identity.Self() || one.State != honeyant.NodeUp {
			continue
		}
		others.Go(func() {
			for n.stillWrites(ctx, one.ID) {
			}
		})
	}
	others.Wait()
}

func (n *Node) stillWrites(ctx context.Context, id honeyant.NodeID) bool {
	ctx, cancel := context.WithTimeout(ctx, partingTurn*3/2)
	defer cancel()
	var r partingReply
	answer, err := n.calls.control.Call(ctx, id, methodParting, nil)
	return err == nil && wire.Receive(answer, r.fields) == nil && r.More // whoever does not answer has gone
}
