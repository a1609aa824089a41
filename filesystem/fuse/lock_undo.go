package fuse

import (
	"errors"
	"sync"
	"syscall"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/filelock"
)

// A lock request fails if the refresh after its grant fails (F13). The program then believes
// that it has only its earlier locks, so the grant is undone. That is safe only if its other
// threads made no lock request meanwhile. Otherwise the lock stays until it is released or closed.

// lockOwner is an owner of locks on one file.
type lockOwner struct {
	ino   honeyant.Ino
	owner uint64
}

// ownerCalls are an owner's lock requests in progress.
type ownerCalls struct {
	count int // guarded by lockCalls.mu

	mu    sync.Mutex // held while a grant is undone, or a RELEASE unlocks
	begun int
}

// lockCalls tracks the lock requests in progress. It is safe for concurrent use.
type lockCalls struct {
	mu     sync.Mutex
	of     map[lockOwner]*ownerCalls
	latest map[lockKey]*handle // see lock_release.go
}

func (l *lockCalls) begin(who lockOwner) *ownerCalls {
	l.mu.Lock()
	calls := l.of[who]
	if calls == nil {
		if calls = new(ownerCalls); l.of == nil {
			l.of = map[lockOwner]*ownerCalls{}
		}
		l.of[who] = calls
	}
	calls.count++
	l.mu.Unlock()
	return calls
}

func (l *lockCalls) end(who lockOwner, calls *ownerCalls) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if calls.count--; calls.count == 0 {
		delete(l.of, who)
	}
}

// lockFresh takes or releases a lock. It refreshes the file after a grant.
func (fs *FS) lockFresh(c *call, in *gofuse.LkIn, wait bool) gofuse.Status {
	ino, lock := honeyant.Ino(in.NodeId), fileLock(in)
	who := lockOwner{ino, in.Owner}
	calls := fs.lockCalls.begin(who)
	defer fs.lockCalls.end(who, calls)
	calls.mu.Lock()
	calls.begun++
	if h, ok := fs.files.get(in.Fh); ok && in.Lk.Typ != syscall.F_UNLCK {
		fs.lockCalls.through(lockKey{who, lock.Kind}, h)
	}
	calls.mu.Unlock()
	if in.Lk.Typ == syscall.F_UNLCK {
		return fs.setLock(c, in, wait)
	}
	before := fs.volume.OwnLocks(ino, lock)
	if s := fs.setLock(c, in, wait); s != gofuse.OK {
		return s
	}
	s := fs.granted(c, in)
	if s == gofuse.OK {
		return s
	}
	calls.mu.Lock()
	defer calls.mu.Unlock()
	if calls.begun == 1 {
		steady := fs.begin(nil, &gofuse.InHeader{Unique: c.unique, Caller: in.Caller})
		defer steady.done()
		fs.undoLock(steady, ino, lock, before)
	}
	return s
}

// granted refreshes the inode after a lock was granted.
func (fs *FS) granted(c *call, in *gofuse.LkIn) gofuse.Status {
	// A signal must not interrupt this: the program already has the lock.
	steady := fs.begin(nil, &gofuse.InHeader{Unique: c.unique, Caller: in.Caller})
	defer steady.done()
	ino := honeyant.Ino(in.NodeId)
	if h, ok := fs.files.get(in.Fh); !ok || !h.Current() {
		if _, err := fs.volume.GetAttr(steady.ctx, ino); err != nil {
			return status(err)
		}
	}
	fs.cache.afterGrant(steady)
	return status(fs.cache.run(steady, fs.cache.Locked(ino, c.thread, fs.options.Deadline)))
}

// undoLock leaves the owner with no more than it had before in the range of lock.
func (fs *FS) undoLock(c *call, ino honeyant.Ino, lock filelock.Lock, before filelock.List) {
	var faults []error
	added := filelock.List{lock}
	for _, had := range before {
		_, err := added.Unlock(lock.Session, had)
		faults = append(faults, err)
		if lock.Write && !had.Write {
			had.Start, had.End = max(had.Start, lock.Start), min(had.End, lock.End)
			faults = append(faults, fs.volume.SetLock(c.ctx, ino, had, false))
		}
	}
	for _, part := range added {
		faults = append(faults, fs.volume.Unlock(c.ctx, ino, part))
	}
	if err := errors.Join(faults...); err != nil {
		fs.options.Log.Warn("fuse: release of a lock", "inode", uint64(ino), "error", err)
	}
}
