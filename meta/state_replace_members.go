package meta

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta/record"
)

// ReplaceMembers prepares a backup for a restore on a new machine, without a leader. It returns
// self's new ID, and the changes that remove all nodes and add self. The ID is the last of those
// that will be skipped when the incarnation is raised to the given one.
func ReplaceMembers(db kv.Reader, self honeyant.Node, publicKey []byte, incarnation uint32) (id honeyant.NodeID, changes *kv.Batch, err error) {
	tx := newTx(db, Env{})
	if tx.Level, err = tx.level(); err != nil {
		return 0, nil, err
	}
	var old []honeyant.NodeID
	tx.eachNode(func(n *nodeRecord) { old = append(old, n.Node.ID) })
	for _, id := range old {
		if _, err := (&RemoveNode{ID: id, Force: true}).eval(tx); err != nil {
			return 0, nil, err
		}
	}
	raises := uint64(incarnation) - tx.count(record.CounterIncarnation)
	self.ID, self.State = honeyant.NodeID(tx.count(record.CounterNode)+raises*memberGap), honeyant.NodeUp
	tx.store(record.NodeKey(self.ID), (&nodeRecord{Node: self, PublicKey: publicKey}).fields)
	tx.setCount(record.CounterNodes, 1)
	_, changes, err = tx.result(&Done{}, nil)
	return self.ID, changes, err
}
