package meta

import (
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/util/feature"
	"github.com/honeyant/honeyant/meta/filelock"
)

// grant adds a lock to list, following the rules for orphaned NFS locks (see package filelock). A
// reclaim fails with NotPermitted unless the client has held the lock without interruption.
func (t *Tx) grant(list *Locks, want FileLock) (conflict FileLock, granted bool, err error) {
	const op = "meta.Lock"
	if t.Level < feature.LockReclaim && want.Kind == filelock.Share {
		return conflict, false, honeyant.E(op, honeyant.Invalid, "", errors.New("share modes need format level 2"))
	}
	var former Locks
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
func (t *Tx) orphanLocks(list *Locks, match func(FileLock) bool) bool {
	if t.Level >= feature.LockReclaim {
		list.Orphan(t.Now, match)
	}
	return t.Level >= feature.LockReclaim
}
