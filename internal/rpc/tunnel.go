package rpc

import (
	"context"
	"net"

	"github.com/honeyant/honeyant"
)

// Tunneler is a Network that can also make its connections inside a stream that somebody else
// carries. The two ends prove themselves to each other as on the port [R1], so the carrier can
// neither read nor change anything. Both methods own the stream, also if they fail.
type Tunneler interface {
	// DialOver is Dial over a stream whose other end is given to AcceptOver.
	DialOver(ctx context.Context, stream net.Conn, node honeyant.NodeID, p Proto) (Conn, error)
	// AcceptOver treats a stream like a connection to the port. It returns after the handshake.
	AcceptOver(stream net.Conn) error
}

// DialOver implements Tunneler.
func (t *TLS) DialOver(ctx context.Context, stream net.Conn, node honeyant.NodeID, p Proto) (Conn, error) {
	return t.outgoing(ctx, stream, node.String(), node, p)
}

// AcceptOver implements Tunneler.
func (t *TLS) AcceptOver(stream net.Conn) error { return t.incoming(stream) }
