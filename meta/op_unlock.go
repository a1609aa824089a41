package meta

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/record"
)

// Unlock releases a range of one owner's locks. Unlocking what is not locked is not an error. It
// returns NoLocks if it would split a lock and the inode already has the maximum number.
type Unlock struct {
	Volume honeyant.VolumeID
	Ino    honeyant.Ino
	Lock   filelock.Lock // selected by Kind, Owner, Start and End
}

// Code implements Op.
func (*Unlock) Code() Code { return CodeUnlock }

func (*Unlock) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *Unlock) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Ino)
	o.Lock.Fields(c)
}

func (o *Unlock) eval(tx *Tx) (Reply, error) {
	list := tx.locks(o.Volume).load(o.Ino)
	moved := o.Lock.PID == filelock.MovingPID &&
		tx.orphanLocks(&list, func(h filelock.Lock) bool {
			return h.Session == tx.Session && h.Owner == o.Lock.Owner && h.Overlaps(&o.Lock)
		})
	changed, err := list.Unlock(tx.Session, o.Lock)
	if err != nil || !changed && !moved {
		return &Done{}, err
	}
	tx.locks(o.Volume).store(o.Ino, list)
	if !list.Holds(tx.Session) {
		tx.del(record.HeldKey(tx.Session, o.Volume, o.Ino))
	}
	return &Done{}, nil
}
