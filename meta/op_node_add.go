package meta

import (
	"bytes"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// AddNode adds a node and returns it with its new ID. The same operation consumes one use of the
// join token.
type AddNode struct {
	Name      string
	Address   string // host:port
	Zone      string
	TokenHash []byte // SHA-256 of the token; empty only for the first node
	PublicKey []byte // DER (PKIX) of the node's key, so that a retry gets the same ID
}

// Code implements Op.
func (*AddNode) Code() Code { return CodeAddNode }

func (*AddNode) newReply() *NodeReply { return new(NodeReply) }

// Fields implements Op.
func (o *AddNode) Fields(c *wire.Codec) {
	c.String(&o.Name, 255)
	c.String(&o.Address, 300)
	c.String(&o.Zone, 255)
	c.Bytes(&o.TokenHash, 32)
	c.Bytes(&o.PublicKey, 4096)
}

func (o *AddNode) eval(tx *Tx) (Reply, error) {
	const op = "meta.AddNode"
	joined := 0
	var known *nodeRecord
	tx.eachNode(func(n *nodeRecord) {
		joined++
		if len(o.PublicKey) > 0 && bytes.Equal(n.PublicKey, o.PublicKey) {
			known = n
		}
	})
	if known != nil {
		if known.Node.State == honeyant.NodeRemoved {
			return nil, honeyant.E(op, honeyant.NotPermitted, known.Node.ID.String(), errors.New("the node was removed"))
		}
		return &NodeReply{Node: known.Node}, tx.err
	}
	if joined >= limit.MaxMachines {
		return nil, limit.Machines.Refusal(op)
	}
	client := false
	if joined > 0 || len(o.TokenHash) > 0 {
		token, err := tx.useToken(o.TokenHash)
		if err != nil {
			return nil, err
		}
		client = token.Client
	}
	rec := nodeRecord{PublicKey: o.PublicKey, Node: honeyant.Node{
		ID: honeyant.NodeID(tx.next(record.CounterNode)), Name: o.Name, Address: o.Address, Zone: o.Zone, State: honeyant.NodeUp,
		Client: client,
	}}
	tx.store(record.NodeKey(rec.Node.ID), rec.fields)
	tx.setCount(record.CounterNodes, tx.count(record.CounterNodes)+1)
	tx.next(record.CounterMap)
	return &NodeReply{Node: rec.Node}, nil
}

// NodeReply describes one node.
type NodeReply struct {
	Node honeyant.Node
}

// Fields implements Reply.
func (r *NodeReply) Fields(c *wire.Codec) {
	wire.Node(c, &r.Node)
}
