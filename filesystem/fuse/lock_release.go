package fuse

import "github.com/honeyant/honeyant/meta/filelock"

// The owner ID of a flock or of an open file's POSIX lock is the scrambled address of the kernel's
// struct file (fuse_lock_owner_id). close does not wait for RELEASE, so the next open file may get
// that address, and lock the same inode, first. A RELEASE therefore unlocks an owner only if it
// has not locked through another handle since. That handle's RELEASE then unlocks everything.

// lockKey is an owner of one kind of locks.
type lockKey struct {
	lockOwner
	kind filelock.Kind
}

// through notes the handle of an owner's latest lock request. Its ownerCalls.mu is held.
func (l *lockCalls) through(key lockKey, h *handle) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.latest == nil {
		l.latest = map[lockKey]*handle{}
	}
	l.latest[key] = h
}

// leave forgets a handle, and reports whether its owner has locked through another one since.
func (l *lockCalls) leave(key lockKey, h *handle) (moved bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if latest := l.latest[key]; latest != nil && latest != h {
		return true
	}
	delete(l.latest, key)
	return false
}

// releasing calls release with the owner to unlock, or with 0 if it has moved on. The owner's new
// lock requests wait meanwhile.
func (l *lockCalls) releasing(h *handle, kind filelock.Kind, owner uint64, release func(owner uint64) error) error {
	if owner == 0 {
		return release(0)
	}
	who := lockOwner{h.Ino(), owner}
	calls := l.begin(who)
	defer l.end(who, calls)
	calls.mu.Lock()
	defer calls.mu.Unlock()
	if l.leave(lockKey{who, kind}, h) {
		owner = 0
	}
	return release(owner)
}
