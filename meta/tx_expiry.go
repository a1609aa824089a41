package meta

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta/record"
)

// From level 5 on, a session that ends by silence expires. It loses its leases and opens like any
// dead one, and below level 7 its locks. But its slots and its uncommitted chunks stay until its
// machine closes it, so that its next session can store each remaining change exactly once.

// ErrExpired comes with Fenced from an expired session. A change of a file that gets it has not
// run, and never will.
var ErrExpired = errors.New("the session has expired")

// expireSession ends a silent session.
func expireSession(tx *Tx, id honeyant.SessionID) {
	var s sessionRecord
	if tx.load(record.SessionKey(id), s.fields) && !s.Dead {
		s.Dead = true
		s.Expired = tx.Level >= feature.LateChanges && s.Node != 0
		tx.store(record.SessionKey(id), s.fields)
	}
}

// sessionLasts reports whether a session is neither closed nor expired.
func sessionLasts(tx *Tx, id honeyant.SessionID) bool {
	var s sessionRecord
	return tx.load(record.SessionKey(id), s.fields) && !s.Expired
}

// continues reports whether a session is the caller's, or an expired one of the same machine.
func continues(tx *Tx, id honeyant.SessionID) bool {
	if id == tx.Session {
		return true
	}
	var s sessionRecord
	return tx.load(record.SessionKey(id), s.fields) && s.Expired && s.Node == trees{tx: tx}.caller()
}

// mayCommit reports whether the caller may commit a chunk that the metadata does not list.
func mayCommit(tx *Tx, id honeyant.ChunkID) bool {
	lowWater := tx.LowWater
	if id.Session() != tx.Session {
		lowWater = 0
		eachSlot(tx, id.Session(), func(_ uint32, s *slotRecord) { lowWater = max(lowWater, s.LowWater) })
	}
	return continues(tx, id.Session()) && id.Incarnation() == tx.Incarnation && id.Counter() >= lowWater
}

// errFenced returns the error for a session that has ended.
func errFenced(state kv.Reader, id honeyant.SessionID) error {
	var s sessionRecord
	var cause error
	if newTx(state, Env{}).load(record.SessionKey(id), s.fields) && s.Expired {
		cause = ErrExpired
	}
	return honeyant.E("meta.Do", honeyant.Fenced, fmt.Sprintf("session %d", id), cause)
}

// answerEnded answers a call of a session that has ended. A change of a file or an unlock that ran
// before the expiry gets its stored reply. No other call does: a lock is no longer granted.
func answerEnded(state kv.Reader, call *Call) (Reply, error) {
	var slot slotRecord
	tx := newTx(state, Env{})
	ran := tx.load(record.SlotKey(call.Session, call.Slot), slot.fields) && slot.Seq == call.Seq
	err := cmp.Or(tx.err, errFenced(state, call.Session)) // last: a close deletes the slots too
	if !ran || !errors.Is(err, ErrExpired) {
		return nil, err
	}
	switch call.Op.(type) {
	case *Flush, *Commit, *Make, *Link, *Unlink, *Rmdir, *Rename, *SetAttr, *SetXattr, *RemoveXattr, *Punch, *Allocate, *Clone, *Unlock:
		return slot.answer(call.Op)
	}
	return nil, err
}
