package meta

import (
	"errors"

	"github.com/honeyant/honeyant"
)

// Grows reports whether op needs more space for metadata. All other operations continue when the
// disk is full: deletes, moves that precede a delete, keep-alives, closes and in-place updates
// (rule 9). A Flush also continues, because its records are already acknowledged. Its reply tells
// the session that the disk is full.
func Grows(op Op) bool {
	switch op := op.(type) {
	case *Rename:
		return !op.OldParent.InSnapshot() // a snapshot is renamed before it is deleted
	case *Make, *Link, *SetXattr, *Commit, *Allocate, *Clone, *CloneEntries, *Follow, *ShowTrash, *OpenView, *AddMembers, *Repack, *MergeExtents, *IndexExtents, *ReserveInodes, *HealBegin, *AddNode, *AddStore, *AddToken:
		return true
	case *SetPolicy:
		return !op.Remove
	}
	return false
}

// room refuses a change that needs space while the metadata disk is full. A retry is let through,
// because it may already have run and must get its stored reply.
func (t *leadership) room(call *Call) error {
	if call.Retry || !Grows(call.Op) || !t.l.o.Full() {
		return nil
	}
	return honeyant.E("meta.Do", honeyant.NoSpace, call.Op.Code().String(), errors.New("the disk of the metadata is full: only deletes are possible"))
}
