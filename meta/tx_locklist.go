package meta

import (
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/record"
)

func (t *Tx) loadLocks(v honeyant.VolumeID, ino honeyant.Ino) Locks {
	var l Locks
	t.load(record.InoKey(record.TabLocks, v, ino), record.LockFields(&l))
	return l
}

func (t *Tx) storeLocks(v honeyant.VolumeID, ino honeyant.Ino, l Locks) {
	if len(l) == 0 {
		t.del(record.InoKey(record.TabLocks, v, ino))
		return
	}
	t.store(record.InoKey(record.TabLocks, v, ino), record.LockFields(&l))
}

// dropLocks removes an ended session's locks on an inode. Locks of NFS clients become orphans.
func (t *Tx) dropLocks(s honeyant.SessionID, v honeyant.VolumeID, ino honeyant.Ino) {
	l := t.loadLocks(v, ino)
	if l.Holds(s) {
		t.orphanLocks(&l, func(h FileLock) bool { return h.Session == s })
		t.storeLocks(v, ino, slices.DeleteFunc(l, func(h FileLock) bool { return h.Session == s }))
	}
	t.del(record.HeldKey(s, v, ino))
}

// clearLocks removes all locks on an inode, and returns their number.
func (t *Tx) clearLocks(v honeyant.VolumeID, ino honeyant.Ino) int {
	locks := t.loadLocks(v, ino)
	for n := range locks {
		t.del(record.HeldKey(locks[n].Session, v, ino))
	}
	if len(locks) > 0 {
		t.storeLocks(v, ino, nil)
	}
	return len(locks)
}
