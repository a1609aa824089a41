package meta

import (
	"encoding/binary"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/record"
)

// CloseSession ends a session. It removes the session's locks and slots, and all its later requests
// fail with Fenced.
type CloseSession struct {
	Session honeyant.SessionID

	expire bool           // set by the leader for a silent session; see expireSession
	wanted lease.OpenFile // with expire: another session wants a lock on this file
}

// Code implements Op.
func (*CloseSession) Code() Code { return CodeCloseSession }

func (*CloseSession) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *CloseSession) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Session)
}

func (o *CloseSession) eval(tx *Tx) (Reply, error) {
	id := o.Session
	if o.expire {
		expireSession(tx, id)
	} else {
		tx.endSession(id)
	}
	var rec sessionRecord
	if !tx.load(record.SessionKey(id), rec.fields) {
		return &Done{}, nil // already closed
	}
	var slots []uint32
	if !rec.Expired {
		eachSlot(tx, id, func(n uint32, _ *slotRecord) { slots = append(slots, n) })
	}
	for _, n := range slots {
		tx.del(record.SlotKey(id, n))
	}
	files, more := tx.heldBy(id, maxCloseLocks)
	if rec.Expired && tx.Level >= feature.KeptLocks {
		files = []lease.OpenFile{o.wanted}
		if o.wanted.Ino == 0 {
			files = lostAtExpiry(tx, id)
		}
	}
	for _, f := range files {
		if tx.size() > MaxOpSize/2 { // rewriting other sessions' locks can be large
			more = true
			break
		}
		tx.locks(f.Volume).drop(id, f.Ino)
	}
	if !more && !rec.Expired {
		tx.del(record.SessionKey(id))
	}
	return &Done{}, nil
}

// maxCloseLocks bounds the inodes whose locks one CloseSession drops. The leader repeats the
// operation until none are left.
const maxCloseLocks = 500

// heldBy lists inodes on which a session has locks.
func (t *Tx) heldBy(id honeyant.SessionID, limit int) (files []lease.OpenFile, more bool) {
	prefix := record.HeldKey(id, 0, 0)[:9]
	t.scan(prefix, kv.PrefixEnd(prefix), func(k, _ []byte) bool {
		if more = len(files) == limit; !more {
			files = append(files, lease.OpenFile{Volume: honeyant.VolumeID(binary.BigEndian.Uint32(k[9:])), Ino: honeyant.Ino(binary.BigEndian.Uint64(k[13:]))})
		}
		return !more
	})
	return files, more
}
