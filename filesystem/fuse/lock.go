package fuse

import (
	"context"
	"slices"
	"sync"
	"syscall"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta/filelock"
)

// toEnd is the end offset of a lock that extends to the end of the file, in both the kernel and
// meta.
const toEnd = 1<<63 - 1

func fileLock(in *gofuse.LkIn) filelock.Lock {
	l := filelock.Lock{
		Kind: filelock.Posix, Write: in.Lk.Typ == syscall.F_WRLCK, Owner: in.Owner, PID: in.Lk.Pid,
		Start: in.Lk.Start, End: in.Lk.End,
	}
	if in.LkFlags&gofuse.LK_FLOCK != 0 {
		l.Kind, l.Start, l.End = filelock.Flock, 0, toEnd
	}
	return l
}

// GetLk is F_GETLK.
func (fs *FS) GetLk(cancel <-chan struct{}, in *gofuse.LkIn, out *gofuse.LkOut) gofuse.Status {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	ino, lock := honeyant.Ino(in.NodeId), fileLock(in)
	granted, other, err := fs.volume.GetLock(fs.through(c, in.Fh), ino, lock)
	if err != nil {
		return status(err)
	}
	if h, ok := fs.files.get(in.Fh); ok {
		h.joinsWAL.Store(!granted && !other.Write && fs.volume.IsWALIndexLock(ino, lock))
	}
	if granted {
		out.Lk = gofuse.FileLock{Typ: syscall.F_UNLCK}
		return gofuse.OK
	}
	out.Lk = gofuse.FileLock{Start: other.Start, End: other.End, Typ: syscall.F_RDLCK, Pid: other.PID}
	if other.Write {
		out.Lk.Typ = syscall.F_WRLCK
	}
	return gofuse.OK
}

// SetLk is F_SETLK, and flock with LOCK_NB. F_UNLCK releases a lock.
func (fs *FS) SetLk(cancel <-chan struct{}, in *gofuse.LkIn) gofuse.Status {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	return fs.lockFresh(c, in, false)
}

// SetLkw is F_SETLKW and flock: it waits until the lock is granted or a signal comes.
func (fs *FS) SetLkw(cancel <-chan struct{}, in *gofuse.LkIn) gofuse.Status {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	defer c.interruptible()()
	return fs.lockFresh(c, in, true)
}

func (fs *FS) setLock(c *call, in *gofuse.LkIn, wait bool) gofuse.Status {
	ctx, ino, lock := fs.through(c, in.Fh), honeyant.Ino(in.NodeId), fileLock(in)
	if in.Lk.Typ == syscall.F_UNLCK {
		return status(fs.volume.Unlock(ctx, ino, lock))
	}
	if lock.Kind == filelock.Flock {
		if h, ok := fs.files.get(in.Fh); ok {
			h.flockedBy(in.Owner)
			h.locking(lock)
		}
		done, err := upgradeFlock(ctx, fs.volume, ino, lock)
		if done || err != nil {
			return status(err)
		}
		if wait {
			return status(fs.volume.WaitLock(ctx, ino, lock, c.resumedRank(), nil))
		}
		return status(fs.volume.SetLock(ctx, ino, lock, false))
	}
	if h, ok := fs.files.get(in.Fh); ok {
		h.lockedBy(in.Owner)
		h.locking(lock)
		if h.noFlush {
			fs.lockable.add(ino)
		}
		if h.joinsWAL.Load() && !wait && !lock.Write && fs.volume.IsWALIndexLock(ino, lock) && len(fs.volume.OwnLocks(ino, lock)) == 0 {
			err := fs.volume.JoinLock(ctx, ino, lock, func(owner uint64) bool { return hasOwner(&fs.files, ino, owner) })
			h.joinsWAL.Store(err != nil) // SQLite may try again without asking
			return status(err)
		}
		if done, err := lockAsLMDB(ctx, fs, h, ino, lock, wait); done {
			return status(err)
		}
	}
	if !wait {
		return status(fs.volume.SetLock(ctx, ino, lock, false))
	}
	want := &waitingLock{ino, lock, c.thread}
	defer fs.waits.end(want)
	waiting := func() error { return fs.waits.begin(want, fs.volume.LocalConflicts) }
	return status(fs.volume.WaitLock(ctx, ino, lock, c.resumedRank(), waiting))
}

// lockAsLMDB serves the two requests with which LMDB opens a database: it tries an exclusive lock,
// and after a refusal it waits for a shared one. It leaves all other requests alone.
func lockAsLMDB(ctx context.Context, fs *FS, h *handle, ino honeyant.Ino, lock filelock.Lock, wait bool) (done bool, err error) {
	refused := h.joinsLMDB.Swap(false)
	switch {
	case !fs.volume.IsLMDBLock(ino, lock) || len(fs.volume.OwnLocks(ino, lock)) > 0:
	case lock.Write && !wait:
		err = fs.volume.SetLock(ctx, ino, lock, false)
		h.joinsLMDB.Store(honeyant.KindOf(err) == honeyant.Conflict)
		return true, err
	case refused && !lock.Write && wait:
		err = fs.volume.JoinLMDB(ctx, ino, lock, func(owner uint64) bool { return hasOwner(&fs.files, ino, owner) })
		h.joinsLMDB.Store(err != nil) // LMDB asks again after a signal
		return true, err
	}
	return false, nil
}

// upgradeFlock makes a shared flock exclusive, or else releases it, as Linux does. Two holders
// would otherwise wait for each other. It leaves all other requests alone.
func upgradeFlock(ctx context.Context, v *vfs.Volume, ino honeyant.Ino, lock filelock.Lock) (done bool, err error) {
	own := v.OwnLocks(ino, lock)
	if !lock.Write || len(own) == 0 || own[0].Write {
		return false, nil
	}
	err = v.SetLock(ctx, ino, lock, false)
	if honeyant.KindOf(err) != honeyant.Conflict {
		return true, err
	}
	return false, v.Unlock(context.WithoutCancel(ctx), ino, own[0])
}

// resumedRank orders the requests that an earlier daemon has left, and is 0 for others. The kernel
// numbers requests as they arrive.
func (c *call) resumedRank() uint64 {
	if c.inherited() {
		return c.unique
	}
	return 0
}

// A POSIX lock is owned by a process or by an open file (F_OFD_SETLK). A process releases its locks
// with the FLUSH of each close. For an open file, the kernel sends only RELEASE. Nothing else
// distinguishes the two. So a handle records each owner that locks through it, until that owner's
// FLUSH. The owners left at RELEASE still need their locks released.

// lockedBy records an owner that requests a POSIX lock through the handle.
func (h *handle) lockedBy(owner uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !slices.Contains(h.owners, owner) {
		h.owners = append(h.owners, owner)
		h.noteFile()
	}
}

// hasOwner reports whether an owner has requested a POSIX lock on ino through one of the files.
func hasOwner(files *table[*handle], ino honeyant.Ino, owner uint64) bool {
	open := files.matching(func(h *handle) bool { return h.pages.Ino == ino })
	return slices.ContainsFunc(open, func(h *handle) bool {
		h.mu.Lock()
		defer h.mu.Unlock()
		return slices.Contains(h.owners, owner)
	})
}

// flockedBy notes the owner of the file's flock, in case no RELEASE comes to name it.
func (h *handle) flockedBy(owner uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.flock != owner {
		h.flock = owner
		h.noteFile()
	}
}

// closedBy records that a process has released its locks.
func (h *handle) closedBy(owner uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if i := slices.Index(h.owners, owner); i >= 0 {
		h.owners = slices.Delete(h.owners, i, i+1)
		h.fs.lockCalls.leave(lockKey{lockOwner{h.Ino(), owner}, filelock.Posix}, h)
		h.noteFile()
	}
}

// giveBackLocks releases the locks of the owners that are left at RELEASE.
func (h *handle) giveBackLocks(ctx context.Context) {
	h.mu.Lock()
	owners := h.owners
	h.mu.Unlock()
	for _, owner := range owners {
		err := h.fs.lockCalls.releasing(h, filelock.Posix, owner, func(unlock uint64) error {
			if unlock != owner {
				return nil
			}
			return h.fs.volume.Unlock(ctx, h.Ino(), filelock.Lock{Kind: filelock.Posix, Owner: owner, End: toEnd})
		})
		if err != nil {
			h.fs.options.Log.Warn("fuse: release of a lock", "inode", uint64(h.Ino()), "error", err)
		}
	}
}

// abandonLocks releases the locks of a file whose connection has ended without a RELEASE.
func (h *handle) abandonLocks(ctx context.Context) {
	h.giveBackLocks(ctx)
	if h.flock == 0 {
		return
	}
	if err := h.fs.volume.Unlock(ctx, h.Ino(), filelock.Lock{Kind: filelock.Flock, Owner: h.flock, End: toEnd}); err != nil {
		h.fs.options.Log.Warn("fuse: release of a lock", "inode", uint64(h.Ino()), "error", err)
	}
}

// lockable remembers files that were locked through a descriptor without FLUSH. They will probably
// be locked again, so later descriptors get FLUSH, which releases their locks on close. A wrong
// guess costs one request. The set is cleared when it is full.
type lockable struct {
	mu   sync.Mutex // guards what follows
	inos map[honeyant.Ino]struct{}
}

const mostLockable = 4096

func (l *lockable) add(ino honeyant.Ino) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.inos == nil || len(l.inos) >= mostLockable {
		l.inos = map[honeyant.Ino]struct{}{}
	}
	l.inos[ino] = struct{}{}
}

func (l *lockable) has(ino honeyant.Ino) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, ok := l.inos[ino]
	return ok
}
