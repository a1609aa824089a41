package meta

import (
	"errors"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/record"
)

// lockTable keeps the locks on a volume's inodes.
type lockTable inVolume

func (t *Tx) locks(v honeyant.VolumeID) lockTable { return lockTable{t, v} }

func (x lockTable) load(ino honeyant.Ino) filelock.List {
	var l filelock.List
	x.tx.load(record.InoKey(record.TabLocks, x.v, ino), record.LockFields(&l))
	return l
}

func (x lockTable) store(ino honeyant.Ino, l filelock.List) {
	if len(l) == 0 {
		x.tx.del(record.InoKey(record.TabLocks, x.v, ino))
		return
	}
	x.tx.store(record.InoKey(record.TabLocks, x.v, ino), record.LockFields(&l))
}

// drop removes an ended session's locks on an inode. Locks of NFS clients become orphans.
func (x lockTable) drop(s honeyant.SessionID, ino honeyant.Ino) {
	l := x.load(ino)
	if l.Holds(s) {
		x.tx.orphanLocks(&l, func(h filelock.Lock) bool { return h.Session == s })
		x.store(ino, slices.DeleteFunc(l, func(h filelock.Lock) bool { return h.Session == s }))
	}
	x.tx.del(record.HeldKey(s, x.v, ino))
}

// clear removes all locks on an inode, and returns their number.
func (x lockTable) clear(ino honeyant.Ino) int {
	locks := x.load(ino)
	for n := range locks {
		x.tx.del(record.HeldKey(locks[n].Session, x.v, ino))
	}
	if len(locks) > 0 {
		x.store(ino, nil)
	}
	return len(locks)
}

// grant adds a lock to list, following the rules for orphaned NFS locks (see package filelock). A
// reclaim fails with NotPermitted unless the client has held the lock without interruption.
func (t *Tx) grant(list *filelock.List, want filelock.Lock) (conflict filelock.Lock, granted bool, err error) {
	const op = "meta.Lock"
	if t.Level < feature.LockReclaim && want.Kind == filelock.Share {
		return conflict, false, honeyant.E(op, honeyant.Invalid, "", errors.New("share modes need format level 2"))
	}
	var former filelock.List
	if want.OfClient() {
		former = list.Former(want)
	}
	reclaim := t.Level >= feature.LockReclaim && want.PID == filelock.MovingPID
	if !reclaim { // an expired orphan can be reclaimed until someone else takes a lock
		*list = list.Expire(t.Now)
	} else if !former.Covers(want) {
		return conflict, false, honeyant.E(op, honeyant.NotPermitted, "", errors.New("the lock has been released"))
	}
	for _, h := range former {
		if h.IsOrphan() {
			if _, err := list.Unlock(h.Session, want); err != nil {
				return conflict, false, err
			}
		} else if reclaim && h.Session != t.Session {
			return h, false, nil // the leader ends that session if it is silent
		}
	}
	return list.Lock(t.Session, want)
}

// orphanLocks turns the matching locks of NFS clients into orphans, which they can reclaim. It
// reports whether the format level allows that.
func (t *Tx) orphanLocks(list *filelock.List, match func(filelock.Lock) bool) bool {
	if t.Level >= feature.LockReclaim {
		list.Orphan(t.Now, match)
	}
	return t.Level >= feature.LockReclaim
}
