package daemon

import (
	"cmp"
	"context"
	"net"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/rpc"
)

// finder wraps the node's port. It also dials addresses that the map lacks, and records where
// connections come from. It keeps clients to their protocols.
type finder struct {
	Network
	book    *cluster.AddressBook
	known   func() *honeyant.Map
	stored  *honeyant.Map                                // from the disk, or nil: consensus listens before known has a map
	compare func(context.Context, honeyant.NodeID) error // raft.Node.Compare
}

// Dial implements rpc.Network.
func (f *finder) Dial(ctx context.Context, addr string, node honeyant.NodeID, p rpc.Proto) (rpc.Conn, error) {
	if node == 0 {
		return f.Network.Dial(ctx, addr, node, p)
	}
	if !slices.Contains(clientProtocols, p) && honeyant.IsClient(f.known(), node) {
		return nil, honeyant.ClientRefusal(node.String())
	}
	if p == rpc.ProtoChunk { // its store may hold what only its metadata knows of
		if err := f.compare(ctx, node); err != nil {
			return nil, err
		}
	}
	return f.book.Dial(ctx, f.Network, addr, node, p)
}

// Listen implements rpc.Network.
func (f *finder) Listen(p rpc.Proto) rpc.Listener { return &seen{f.Network.Listen(p), f, p} }

// seen notes where the connections of members come from.
type seen struct {
	rpc.Listener
	by    *finder
	proto rpc.Proto
}

// Accept implements rpc.Listener.
func (s *seen) Accept() (rpc.Conn, error) {
	conn, err := s.Listener.Accept()
	for err == nil && !speaks(cmp.Or(s.by.known(), s.by.stored), conn.Peer(), s.proto) {
		conn.Close()
		conn, err = s.Listener.Accept()
	}
	if err == nil && conn.Peer() != 0 {
		s.by.see(conn.Peer(), conn.RemoteAddr())
	}
	return conn, err
}

// see notes the host that a node's connection came from, with the port that it has in the map.
func (f *finder) see(peer honeyant.NodeID, from net.Addr) {
	host, _, err := net.SplitHostPort(from.String())
	one, ok := f.known().Node(peer)
	if err != nil || !ok {
		return
	}
	if _, port, err := net.SplitHostPort(one.Address); err == nil {
		f.book.Hear(peer, net.JoinHostPort(host, port))
	}
}
