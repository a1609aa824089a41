package meta

import (
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/meta/shadow"
)

// Package metaclient decides which operations a client may send. The rules here depend on the
// state, and also hold for the records of a journal.

// fromClient reports whether the calling session is a client's.
func fromClient(tx *Tx) bool {
	if tx.Level < feature.ClientRole || tx.Session == 0 {
		return false
	}
	caller, _ := tx.node(trees{tx: tx}.caller())
	return caller.Node.Client
}

// maxClientSessions is far more than a daemon leaves behind. Each session costs the leader memory,
// and thousands slow the removal of a machine and a restore down.
const maxClientSessions = 256

// mayOpenSession bounds the sessions of a client that are not closed.
func mayOpenSession(op string, tx *Tx, node honeyant.Node) error {
	if !node.Client {
		return nil
	}
	open := 0
	eachSession(tx, func(_ honeyant.SessionID, s *sessionRecord) {
		if s.Node == node.ID && (!s.Dead || s.Expired) {
			open++
		}
	})
	if open >= maxClientSessions {
		return honeyant.E(op, honeyant.NotPermitted, node.ID.String(), errors.New("the client has too many sessions; remove it, and let it join again"))
	}
	return nil
}

// mayRemoveDir keeps a client from ending a policy by removing its directory. The last policy that
// names a far place would take the far copy with it.
func mayRemoveDir(op string, tx *Tx, dir *record.Inode) error {
	switch {
	case dir.PolicyAt != dir.Attr.Ino:
		return nil
	case tx.Shadow:
		return shadow.ErrNotHeld
	case fromClient(tx):
		return honeyant.E(op, honeyant.NotPermitted, dir.Name, errors.New("a client cannot remove a directory that has its own policy"))
	}
	return nil
}

// numberLingers reports whether a number that no live inode has is still in use: by the trash, or
// as the data ID of another file. A new file with that number could delete their extents.
func numberLingers(tx *Tx, v honeyant.VolumeID, ino honeyant.Ino) bool {
	quiet := &Tx{base: &inner{t: tx}} // involves no lease
	inTrash := quiet.has(record.InoKey(record.TabInode, v, ino.ForSnapshot()))
	extent, _ := quiet.first(record.DataKey(record.TabExtent, v, record.DataID(ino)))
	tx.fail(quiet.err)
	return inTrash || extent != nil
}

// mayUseLog keeps a client from listing, advancing or ending another machine's sync log.
func mayUseLog(op string, tx *Tx, log honeyant.ChunkID) error {
	if log.Session() == tx.Session || !fromClient(tx) {
		return nil
	}
	var s sessionRecord
	if tx.load(record.SessionKey(log.Session()), s.fields) && s.Node != (trees{tx: tx}).caller() {
		return honeyant.E(op, honeyant.NotPermitted, log.String(), errors.New("the sync log is another machine's"))
	}
	return nil
}
