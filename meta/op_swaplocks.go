package meta

import (
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/record"
)

// SwapLocks atomically replaces all of the session's locks on an inode. If a new lock conflicts
// with another session's, it is not granted and nothing changes. A session installs Delegation in
// order to grant locks locally, and later swaps it for its programs' real locks.
type SwapLocks struct {
	Volume honeyant.VolumeID
	Ino    honeyant.Ino
	Locks  filelock.List // Session is filled in by the leader
}

// delegate is the Owner of the locks of Delegation.
const delegate = 1<<64 - 1

// Delegation returns a pair of locks that conflicts with every POSIX and flock lock of another
// session.
func Delegation() filelock.List {
	return filelock.List{
		{Kind: filelock.Posix, Write: true, Owner: delegate, End: filelock.MaxEnd},
		{Kind: filelock.Flock, Write: true, Owner: delegate, End: filelock.MaxEnd},
	}
}

// IsDelegation reports whether a lock is one of Delegation.
func IsDelegation(l filelock.Lock) bool { return l.Owner == delegate }

// Code implements Op.
func (*SwapLocks) Code() Code { return CodeSwapLocks }

func (*SwapLocks) newReply() *LockReply { return new(LockReply) }

// Fields implements Op.
func (o *SwapLocks) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Ino)
	wire.Slice(c, (*[]filelock.Lock)(&o.Locks), filelock.Max, func(c *wire.Codec, f *filelock.Lock) { f.Fields(c) })
}

func (o *SwapLocks) eval(tx *Tx) (Reply, error) {
	if len(o.Locks) > 0 { // dropping all locks works even if the inode is gone
		if _, err := tx.inode("meta.SwapLocks", o.Volume, o.Ino); err != nil {
			return nil, err
		}
	}
	list := tx.locks(o.Volume).load(o.Ino).Expire(tx.Now)
	had := list.Holds(tx.Session)
	// Keep the locks of NFS clients for a reclaim: a restarted daemon does not list them.
	tx.orphanLocks(&list, func(h filelock.Lock) bool { return h.Session == tx.Session })
	list = slices.DeleteFunc(list, func(h filelock.Lock) bool { return h.Session == tx.Session })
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
		tx.locks(o.Volume).store(o.Ino, list)
	}
	switch {
	case len(o.Locks) > 0:
		tx.put(record.HeldKey(tx.Session, o.Volume, o.Ino), nil)
	case had:
		tx.del(record.HeldKey(tx.Session, o.Volume, o.Ino))
	}
	return &LockReply{Granted: true}, nil
}

// otherDelegate returns the session that has a file's delegation, unless that is the caller or has
// expired. It returns 0 at a level at which none is kept.
func otherDelegate(tx *Tx, f lease.OpenFile) honeyant.SessionID {
	if tx.Level < feature.KeptDelegations {
		return 0
	}
	list := tx.locks(f.Volume).load(f.Ino)
	n := slices.IndexFunc(list, IsDelegation)
	if n < 0 || list[n].Session == tx.Session || !sessionLasts(tx, list[n].Session) {
		return 0
	}
	return list[n].Session
}
