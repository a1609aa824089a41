package meta

import (
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/rpc/wire"
)

// SwapLocks replaces all locks that the session has on an inode. Not granted, and nothing changes,
// if one of them cannot be beside those of another session. With Delegation it stands for whatever
// locks the session then grants to its owners by itself, until it swaps them for those that there
// are.
type SwapLocks struct {
	Volume honeyant.VolumeID
	Ino    honeyant.Ino
	Locks  Locks // Session is filled in by the leader
}

// delegate is the Owner of the locks of Delegation.
const delegate = 1<<64 - 1

// Delegation are locks that none of another session can be beside.
func Delegation() Locks {
	return Locks{
		{Kind: LockPosix, Write: true, Owner: delegate, End: filelock.MaxEnd},
		{Kind: LockFlock, Write: true, Owner: delegate, End: filelock.MaxEnd},
	}
}

// Code implements Op.
func (*SwapLocks) Code() Code { return CodeSwapLocks }

func (*SwapLocks) newReply() *LockReply { return new(LockReply) }

// Fields implements Op.
func (o *SwapLocks) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Ino)
	wire.Slice(c, (*[]FileLock)(&o.Locks), filelock.Max, func(c *wire.Codec, f *FileLock) { f.Fields(c) })
}

func (o *SwapLocks) eval(tx *Tx) (Reply, error) {
	if len(o.Locks) > 0 { // an inode that is gone has none
		if _, err := tx.inode("meta.SwapLocks", o.Volume, o.Ino); err != nil {
			return nil, err
		}
	}
	list := tx.loadLocks(o.Volume, o.Ino).Expire(tx.Now)
	had := list.Holds(tx.Session)
	tx.orphanLocks(&list, func(h FileLock) bool { return h.Session == tx.Session }) // a new daemon does not list them
	list = slices.DeleteFunc(list, func(h FileLock) bool { return h.Session == tx.Session })
	for _, want := range o.Locks {
		if want.OfClient() {
			want.PID = filelock.ClientPID
		}
		conflict, granted, err := tx.grant(&list, want)
		if err != nil || !granted {
			return &LockReply{Conflict: conflict}, err
		}
	}
	if had || len(o.Locks) > 0 {
		tx.storeLocks(o.Volume, o.Ino, list)
	}
	switch {
	case len(o.Locks) > 0:
		tx.put(record.HeldKey(tx.Session, o.Volume, o.Ino), nil)
	case had:
		tx.del(record.HeldKey(tx.Session, o.Volume, o.Ino))
	}
	return &LockReply{Granted: true}, nil
}
