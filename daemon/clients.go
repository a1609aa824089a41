package daemon

import (
	"context"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/rpc"
)

// clientProtocols are spoken with a client. No other is, whichever side dials: its answers deserve
// no more trust than its calls.
var clientProtocols = []rpc.Proto{
	rpc.ProtoMeta, rpc.ProtoChunk, rpc.ProtoControl, // each has its own list
	rpc.ProtoRelay,                  // carries only whole connections, which are checked at their ends
	rpc.ProtoInstance,               // a client asks whether its identity is taken; nobody asks a client
	rpc.ProtoForward,                // reaches only the ports of services; nobody asks a client
	rpc.ProtoJoin, rpc.ProtoProgram, // open to strangers too
}

// clientControls are the control calls that a client may make.
var clientControls = []rpc.Method{
	cluster.MethodBeat, cluster.MethodRenew, cluster.MethodStage, methodPeers, methodExam, methodDistance, methodDay,
	handlers.MethodAdmin, handlers.MethodFacts, handlers.MethodUse, handlers.MethodAudit,
}

// speaks reports whether a protocol is spoken with a node.
func speaks(m *honeyant.Map, node honeyant.NodeID, p rpc.Proto) bool {
	return slices.Contains(clientProtocols, p) || !honeyant.HasClientRights(m, node)
}

// confineControls refuses the other control calls of clients.
func confineControls(known func() *honeyant.Map, h rpc.Handler) rpc.Handler {
	return func(ctx context.Context, peer honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
		if !slices.Contains(clientControls, m) && honeyant.HasClientRights(known(), peer) {
			return nil, honeyant.ClientRefusal(fmt.Sprintf("control method %d", m))
		}
		return h(ctx, peer, m, req)
	}
}

// isClient lets this node leave out what the others would refuse. It enforces nothing.
func (n *Node) isClient() bool { return honeyant.IsClient(n.colony.Map(), n.identity.Self()) }
