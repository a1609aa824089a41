package volume

import (
	"context"
	"math"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/volume/locks"
	"github.com/honeyant/honeyant/volume/session"
)

// The first and the longest interval at which a blocking SetLock polls.
const (
	lockPollFirst = 2 * time.Millisecond
	lockPollMost  = 250 * time.Millisecond
)

// GetLock reports whether lock would be granted. If not, it returns a conflicting lock (F_GETLK).
func (v *Volume) GetLock(ctx context.Context, ino honeyant.Ino, lock meta.FileLock) (granted bool, conflict meta.FileLock, err error) {
	const name = "volume.GetLock"
	if meta.IsLinked(ino) {
		return true, conflict, nil
	}
	if err := v.checkCaller(ctx); err != nil {
		return false, conflict, err
	}
	bounded, cancel := v.within(ctx)
	defer cancel()
	if r, known, err := v.locks.Get(bounded, ino, lock); known || err != nil {
		if err != nil {
			err = v.fault(bounded, name, "", err)
		}
		return r.Granted, r.Conflict, err
	}
	r, err := ask(ctx, v, name, &meta.GetLock{Volume: v.o.Volume, Ino: ino, Lock: lock})
	if err != nil {
		return false, meta.FileLock{}, err
	}
	return r.Granted, r.Conflict, nil
}

// SetLock takes a lock or changes its type. It first commits the file's dirty bytes, unless the
// file is private. Once the lock is granted, reads see what other nodes committed before.
//
// Without block, a conflicting lock returns Conflict. With block, the call waits until it gets the
// lock or ctx ends (Interrupted). Options.Deadline does not limit that wait, since F_SETLKW has no
// timeout.
func (v *Volume) SetLock(ctx context.Context, ino honeyant.Ino, lock meta.FileLock, block bool) error {
	const name = "volume.SetLock"
	if meta.IsLinked(ino) {
		return lockLinked(lock)
	}
	in := v.hold(ino)
	defer in.release()
	if err := in.flushShared(ctx); err != nil {
		return v.fault(ctx, name, in.object(), err)
	}
	in.mu.Lock()
	in.locks++ // before the request: it may be granted even if the reply is lost
	in.mu.Unlock()
	for poll := lockPollFirst; ; poll = wait.Next(poll, lockPollFirst, lockPollMost) {
		// Only the pauses end with ctx. An abandoned request could still be granted, and nobody
		// would release that lock.
		granted, err := v.tryLock(context.WithoutCancel(ctx), ino, lock)
		switch {
		case err != nil:
			return v.fault(ctx, name, in.object(), err)
		case granted:
			in.granted()
			return nil
		case !block:
			return honeyant.E(name, honeyant.Conflict, in.object(), nil)
		}
		if err := wait.For(ctx, poll); err != nil {
			return honeyant.E(name, honeyant.Interrupted, in.object(), err)
		}
	}
}

func (v *Volume) tryLock(ctx context.Context, ino honeyant.Ino, lock meta.FileLock) (granted bool, err error) {
	ctx, cancel := v.within(ctx)
	defer cancel()
	for {
		s, err := v.link.Live(ctx)
		if err == nil {
			err = v.checkCaller(ctx)
		}
		if err != nil {
			return false, err
		}
		v.state.BeforeLock(ctx, s, ino)
		if granted, err = v.locks.Lock(ctx, ino, lock); !granted {
			v.state.AfterLock(ino)
		}
		// If the session ended meanwhile, retry: the fence may have missed the grant, or the caller
		// had no lock to lose.
		if !s.Over() {
			return granted, err
		}
	}
}

// Unlock commits the file's dirty bytes, unless the file is private, and releases the owner's locks
// in the range. It then returns an error if the caller has lost a lock.
func (v *Volume) Unlock(ctx context.Context, ino honeyant.Ino, lock meta.FileLock) error {
	in := v.hold(ino)
	defer in.release()
	if err := v.unlock(ctx, "volume.Unlock", in, lock); err != nil {
		return err
	}
	return v.checkCaller(ctx)
}

func (v *Volume) unlock(ctx context.Context, name string, in *inode, lock meta.FileLock) error {
	if meta.IsLinked(in.ino) {
		return nil
	}
	defer v.state.AfterLock(in.ino)
	flushed := in.flushShared(ctx)
	ctx, cancel := v.within(ctx)
	defer cancel()
	if err := v.locks.Unlock(ctx, in.ino, lock); err != nil {
		return v.fault(ctx, name, in.object(), err)
	}
	if flushed != nil {
		return v.fault(ctx, name, in.object(), flushed)
	}
	return nil
}

// flushShared flushes the inode, unless other machines must recall its lease to see it.
func (in *inode) flushShared(ctx context.Context) error {
	if in.v.state.Private(in.ino) {
		return nil
	}
	return in.flush(ctx)
}

// lockSession adapts a session to package locks.
type lockSession struct {
	v *Volume
	s *session.Session
}

// ID implements locks.Session.
func (l lockSession) ID() honeyant.SessionID { return l.s.Meta.ID() }

// Do implements locks.Session. It never retries under another session.
func (l lockSession) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	r, err := l.v.state.Do(ctx, l.s, op)
	if honeyant.KindOf(err) == honeyant.Fenced {
		l.v.fence(l.s)
	}
	return r, err
}

// ResumeLocks takes over a file's locks, as Options.OnLocks reported them to an earlier process.
// granted is false if that process had another session, so the locks are lost. Call release once
// the file is open again.
func (v *Volume) ResumeLocks(ctx context.Context, ino honeyant.Ino, list meta.Locks) (granted bool, release func(), err error) {
	ctx, cancel := v.within(ctx)
	defer cancel()
	in := v.hold(ino)
	in.mu.Lock()
	in.locks += len(list)
	in.mu.Unlock()
	if granted, err = v.locks.Resume(ctx, ino, list); err != nil {
		err = v.fault(ctx, "volume.ResumeLocks", in.object(), err)
	}
	return granted, in.release, err
}

func (v *Volume) newLocks() *locks.Table {
	return locks.New(locks.Options{
		Volume: v.o.Volume,
		Live: func(ctx context.Context) (locks.Session, error) {
			s, err := v.link.Live(ctx)
			return lockSession{v, s}, err
		},
		Exclusive: v.state.Holds,
		Held:      v.state.Keeps,
		Commit: func(ctx context.Context, ino honeyant.Ino) error {
			in := v.hold(ino)
			defer in.release()
			return in.flush(ctx)
		},
		Changed:  v.o.OnLocks,
		Start:    func(run func(context.Context)) { v.start(func() { run(v.ctx) }) },
		Deadline: v.o.Deadline,
		Log:      v.o.Log,
	})
}

// wholeFile returns a lock range that covers all of an owner's locks.
func wholeFile(kind meta.LockKind, owner uint64) meta.FileLock {
	return meta.FileLock{Kind: kind, Owner: owner, End: math.MaxInt64}
}

// locked reports whether this volume has requested a lock since the inode was opened. Only then
// must close release locks.
func (in *inode) locked() bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.locks > 0
}

// Locked reports whether this node may hold a lock on the file, through any File.
func (f *File) Locked() bool { return f.in.locked() }

// granted records a granted lock. It makes the next read revalidate the cached state, regardless of
// replies that are still in flight.
func (in *inode) granted() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.checked, in.forgotten = time.Time{}, time.Now()
	if in.commitUnderway() { // the commit could hide the previous holder's change; see Epoch
		in.epoch.number++
	}
	in.locks++ // count again: the death of a session since the request resets the count
}
