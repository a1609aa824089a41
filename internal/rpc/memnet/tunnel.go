package memnet

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
)

// handshake bounds AcceptOver.
const handshake = 5 * time.Second

// Hide puts a node behind NAT, or takes it out again: new connections to it hang, and its own work.
// Heal does not undo that.
func (w *World) Hide(id honeyant.NodeID, hidden bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.hidden[id] = hidden
	w.cond.Broadcast()
}

// tunnel is a connection inside a stream.
type tunnel struct {
	net.Conn
	peer     honeyant.NodeID
	instance uint64
}

func (t *tunnel) Peer() honeyant.NodeID { return t.peer }
func (t *tunnel) Instance() uint64      { return t.instance }

// hello stands in for one flight of a TLS handshake.
type hello struct {
	Node     honeyant.NodeID
	Instance uint64
	Proto    [32]byte
}

// DialOver implements rpc.Tunneler.
func (n *Node) DialOver(ctx context.Context, stream net.Conn, node honeyant.NodeID, p rpc.Proto) (rpc.Conn, error) {
	const op = "memnet.DialOver"
	stop := context.AfterFunc(ctx, func() { stream.Close() })
	mine, theirs := hello{Node: n.shown, Instance: n.instance}, hello{}
	copy(mine.Proto[:], p)
	err := binary.Write(stream, binary.BigEndian, &mine)
	if err == nil {
		err = binary.Read(stream, binary.BigEndian, &theirs)
	}
	if !stop() {
		err = ctx.Err()
	}
	if err == nil && theirs.Node == node {
		return &tunnel{stream, node, theirs.Instance}, nil
	}
	stream.Close()
	if err == nil {
		return nil, honeyant.E(op, honeyant.Permission, node.String(), fmt.Errorf("%s answers", theirs.Node))
	}
	return nil, honeyant.E(op, honeyant.Unavailable, node.String(), err)
}

// AcceptOver implements rpc.Tunneler.
func (n *Node) AcceptOver(stream net.Conn) (err error) {
	defer func() {
		if err != nil {
			stream.Close()
		}
	}()
	defer time.AfterFunc(handshake, func() { stream.Close() }).Stop()
	var theirs hello
	if err := binary.Read(stream, binary.BigEndian, &theirs); err != nil {
		return err
	}
	if err := binary.Write(stream, binary.BigEndian, &hello{Node: n.shown, Instance: n.instance}); err != nil {
		return err
	}
	n.world.mu.Lock()
	defer n.world.mu.Unlock()
	l := n.listeners[rpc.Proto(bytes.TrimRight(theirs.Proto[:], "\x00"))]
	if l == nil || l.closed {
		return io.ErrClosedPipe
	}
	l.tunnels = append(l.tunnels, &tunnel{stream, theirs.Node, theirs.Instance})
	n.world.cond.Broadcast()
	return nil
}
