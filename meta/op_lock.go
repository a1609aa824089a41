package meta

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/record"
)

// Lock takes a lock or changes its type. It never waits. Every lock belongs to a pair of session
// and Owner. POSIX locks (fcntl) split and merge by range; flock locks cover the whole file.
type Lock struct {
	Volume honeyant.VolumeID
	Ino    honeyant.Ino
	Lock   filelock.Lock // Session is filled in by the leader
}

// Code implements Op.
func (*Lock) Code() Code { return CodeLock }

func (*Lock) newReply() *LockReply { return new(LockReply) }

// Fields implements Op.
func (o *Lock) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Ino)
	o.Lock.Fields(c)
}

func (o *Lock) eval(tx *Tx) (Reply, error) {
	if _, err := tx.inode("meta.Lock", o.Volume, o.Ino); err != nil {
		return nil, err
	}
	list := tx.locks(o.Volume).load(o.Ino)
	conflict, granted, err := tx.grant(&list, o.Lock)
	if err != nil || !granted {
		return &LockReply{Conflict: conflict}, err
	}
	tx.locks(o.Volume).store(o.Ino, list)
	tx.put(record.HeldKey(tx.Session, o.Volume, o.Ino), nil)
	return &LockReply{Granted: true}, nil
}

// LockReply reports whether a lock was granted, and if not, gives one conflicting lock.
type LockReply struct {
	Granted  bool
	Conflict filelock.Lock
	// Unlocked is GetLock's answer that the file has no lock at all. A shared lease on
	// lease.LocksOf the file may cover that. From level 6 on.
	Unlocked bool
}

// Fields implements Reply.
func (r *LockReply) Fields(c *wire.Codec) {
	c.Bool(&r.Granted)
	r.Conflict.Fields(c)
	if c.Since(feature.LockLeases) {
		c.Bool(&r.Unlocked)
	}
}
