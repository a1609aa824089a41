package daemon

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster/nat"
	"github.com/honeyant/honeyant/internal/rpc"
)

// natPort is the node's port, which can also dial the address honeyant.NAT.
type natPort struct {
	Network
	hub *nat.Hub
}

// Dial implements rpc.Network.
func (p *natPort) Dial(ctx context.Context, addr string, node honeyant.NodeID, proto rpc.Proto) (rpc.Conn, error) {
	if addr == honeyant.NAT {
		return p.hub.Dial(ctx, node, proto)
	}
	return p.Network.Dial(ctx, addr, node, proto)
}

// newHub makes this node's end of the connections with machines behind NAT. A relay whose
// connections are all stalled takes half of the memory cap; idle ones take a quarter of that.
func (n builder) newHub(port Network) *nat.Hub {
	return nat.New(nat.Options{Self: n.identity.Self(), Port: port, Book: n.book, Map: n.colony.Map, Log: n.log,
		NAT: n.cfg.Advertise == honeyant.NAT, Most: int(n.cfg.MemoryBytes() / 2 / nat.Bytes), Changed: n.colony.wake})
}
