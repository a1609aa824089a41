package daemon

import (
	"context"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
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

// parting lets nodes that stop together flush first.
type parting struct {
	self    honeyant.NodeID
	control rpc.Caller
	known   func() *honeyant.Map // this node's newest map
	level   func() wire.Level
	flush   func(context.Context) (more bool)
}

// serve writes out what this node's mounts hold.
func (p *parting) serve(ctx context.Context, _ honeyant.NodeID, _ rpc.Method, _ []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, partingTurn)
	defer cancel()
	r := partingReply{More: p.flush(ctx)}
	return p.level().Marshal(r.fields), nil
}

// part asks the other nodes to flush before this one stops.
func (p *parting) part(ctx context.Context) {
	m := p.known()
	if m == nil {
		return
	}
	var others sync.WaitGroup
	for _, one := range m.Nodes {
		if one.ID == p.self || one.State != honeyant.NodeUp {
			continue
		}
		others.Go(func() {
			for p.stillWrites(ctx, one.ID) {
			}
		})
	}
	others.Wait()
}

func (p *parting) stillWrites(ctx context.Context, id honeyant.NodeID) bool {
	ctx, cancel := context.WithTimeout(ctx, partingTurn*3/2)
	defer cancel()
	var r partingReply
	answer, err := p.control.Call(ctx, id, methodParting, nil)
	return err == nil && wire.Receive(answer, r.fields) == nil && r.More // whoever does not answer has gone
}
