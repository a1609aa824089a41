package meta

import (
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// RemoveNode removes a node for good. Its sessions end, and its stores are removed with all their
// replicas, so healing starts. Unless Force is set, it returns Conflict while the node has the last
// good replica of a chunk. With Force, that goes into the record of losses. The tokens that
// it made end too.
type RemoveNode struct {
	ID    honeyant.NodeID
	Force bool
}

// Code implements Op.
func (*RemoveNode) Code() Code { return CodeRemoveNode }

func (*RemoveNode) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *RemoveNode) Fields(c *wire.Codec) {
	wire.Uint(c, &o.ID)
	c.Bool(&o.Force)
}

func (o *RemoveNode) eval(tx *Tx) (Reply, error) {
	const op = "meta.RemoveNode"
	rec, ok := tx.node(o.ID)
	if !ok {
		return nil, honeyant.E(op, honeyant.NotExist, o.ID.String(), tx.err)
	}
	if rec.Node.State == honeyant.NodeRemoved {
		return &Done{}, nil
	}
	var gone []storeRecord
	tx.eachStore(func(s *storeRecord) {
		if s.Store.Node == o.ID && s.Store.State != honeyant.StoreRemoved {
			gone = append(gone, *s)
		}
	})
	if id, last := lastReplica(tx, o); last && !o.Force {
		return nil, honeyant.E(op, honeyant.Conflict, o.ID.String(), fmt.Errorf("it has the last good replica of chunk %v", id))
	} else if last {
		tx.noteLoss(record.Loss{Kind: record.LossStore, Node: o.ID, Detail: "the machine was removed by force with the last copy of some data"})
	}
	for i := range gone {
		gone[i].Store.State = honeyant.StoreRemoved
		tx.store(record.StoreKey(gone[i].Store.ID), gone[i].fields)
	}
	var over []honeyant.SessionID
	eachSession(tx, func(id honeyant.SessionID, s *sessionRecord) {
		if s.Node == o.ID {
			over = append(over, id)
		}
	})
	for _, id := range over {
		tx.endSession(id)
	}
	revokeTokensOf(tx, o.ID)
	rec.Node.State, rec.Node.Role = honeyant.NodeRemoved, honeyant.RoleNone
	tx.store(record.NodeKey(o.ID), rec.fields)
	tx.setCount(record.CounterNodes, max(1, tx.count(record.CounterNodes))-1)
	tx.next(record.CounterMap)
	tx.far().interrupt("")
	return &Done{}, nil
}

// revokeTokensOf needs no level: below level 5 no token names its maker. It deletes only as many as
// fit into the operation. The others are void too: see makerRemoved.
func revokeTokensOf(tx *Tx, maker honeyant.NodeID) {
	var hashes [][]byte
	tx.eachToken(func(t *Token) {
		if t.Maker == maker && len(hashes) < MaxTouched/4 {
			hashes = append(hashes, t.Hash)
		}
	})
	for _, hash := range hashes {
		tx.del(record.NameKey(record.TabToken, string(hash)))
	}
}
