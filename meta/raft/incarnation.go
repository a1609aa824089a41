package raft

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
)

// The incarnation is 1 after Bootstrap, and rises with each ForceSingle or restore. The logs of two
// incarnations may differ in ways that raft cannot detect, so they must never mix. Each connection
// begins with a hello from both sides, and the side with the lower incarnation halts (C10).

const (
	helloMagic = "HYI\x01" // the last byte is the version
	helloBytes = len(helloMagic) + 8
)

// incarnationKey is the incarnation's key in the stable store.
var incarnationKey = []byte("Incarnation")

// incarnation is the incarnation of this node's metadata, or 0 while it has none.
type incarnation struct {
	store *logStore
	mu    sync.Mutex // held while it is raised
	value atomic.Uint64
}

func (i *incarnation) load(store *logStore) error {
	v, err := store.GetUint64(incarnationKey)
	i.store = store
	i.value.Store(v)
	return err
}

// raise durably raises the incarnation to the given value, if it is lower.
func (i *incarnation) raise(to uint64) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.value.Load() >= to {
		return nil
	}
	if err := i.store.SetUint64(incarnationKey, to); err != nil {
		return err
	}
	i.value.Store(to)
	return nil
}

// adopt takes another node's incarnation if this one has none yet.
func (i *incarnation) adopt(of uint64) error {
	if i.value.Load() != 0 {
		return nil
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.value.Load() != 0 {
		return nil
	}
	if err := i.store.SetUint64(incarnationKey, of); err != nil {
		return err
	}
	i.value.Store(of)
	return nil
}

// Incarnation returns the incarnation of this node's metadata. It is 0 until a new node adopts that
// of its first peer.
func (n *Node) Incarnation() uint64 { return n.incarnation.value.Load() }

// greet exchanges hellos over a new connection and decides whether it may be used.
func (n *Node) greet(c net.Conn) error {
	deadline := time.Now().Add(n.o.Timings.Network)
	if err := c.SetDeadline(deadline); err != nil {
		return err
	}
	mine := n.Incarnation()
	if _, err := c.Write(binary.BigEndian.AppendUint64([]byte(helloMagic), mine)); err != nil {
		return err
	}
	var b [helloBytes]byte
	if _, err := io.ReadFull(c, b[:]); err != nil {
		return err
	}
	if string(b[:len(helloMagic)]) != helloMagic {
		return honeyant.E("consensus.Connect", honeyant.Unsupported, fmt.Sprintf("% x", b), errors.New("the other side speaks another version"))
	}
	if err := n.meet(mine, binary.BigEndian.Uint64(b[len(helloMagic):])); err != nil {
		return err
	}
	return c.SetDeadline(time.Time{})
}

// meet compares a peer's incarnation with mine, the one that this node sent it.
func (n *Node) meet(mine, theirs uint64) error {
	const op = "consensus.Connect"
	switch {
	case theirs == mine, theirs == 0:
		return nil // a new peer adopts ours
	case mine == 0:
		if err := n.incarnation.adopt(theirs); err != nil {
			return err
		}
		if n.Incarnation() == theirs {
			return nil
		}
		return honeyant.E(op, honeyant.Unavailable, "", errors.New("met two incarnations at once"))
	case theirs < mine:
		return honeyant.E(op, honeyant.Stale, "", fmt.Errorf("the other side is of incarnation %d, this one of %d", theirs, mine))
	}
	err := honeyant.E(op, honeyant.Stale, "", fmt.Errorf("the cluster is in incarnation %d, the metadata here are of %d", theirs, mine))
	n.superseded.Do(func() {
		if f := n.o.Events.OnSuperseded; f != nil {
			n.events.add(func() { f(theirs) })
		}
		n.halt(err)
	})
	return err
}

// dialNode connects to a node, after checking that it may receive this node's log (C13).
func (n *Node) dialNode(ctx context.Context, id honeyant.NodeID, p rpc.Proto) (rpc.Conn, error) {
	if err := n.Compare(ctx, id); err != nil {
		return nil, err
	}
	return n.connect(ctx, id, p)
}

// connect dials a node at its current address, and exchanges hellos.
func (n *Node) connect(ctx context.Context, id honeyant.NodeID, p rpc.Proto) (rpc.Conn, error) {
	addr, ok := n.o.Resolve(id)
	if id == 0 || !ok {
		return nil, honeyant.E("consensus.Dial", honeyant.Unavailable, id.String(), honeyant.NotExist)
	}
	c, err := n.o.Network.Dial(ctx, addr, id, p)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { c.Close() })
	err = n.greet(c)
	if !stop() && err == nil {
		err = honeyant.E("consensus.Dial", honeyant.Unavailable, id.String(), context.Cause(ctx))
	}
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}
