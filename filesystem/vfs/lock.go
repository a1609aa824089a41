package vfs

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/filesystem/vfs/locks"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
)

// The first and the longest interval at which a call asks again after a doubtful conflict.
const (
	lockPollFirst = 2 * time.Millisecond
	lockPollMost  = 250 * time.Millisecond
)

// delegationWait is how long a call that does not block waits for another machine's delegation to
// end. That may stand for no lock at all. A machine that answers replaces it at once, and a silent
// one loses it after 4 s.
const delegationWait = 6 * time.Second

// delegationRetry decides whether a call that does not block accepts a conflict.
type delegationRetry struct{ since time.Time }

// waited waits a moment if a conflict may not be real, and reports whether it did.
func (d *delegationRetry) waited(ctx context.Context, conflict filelock.Lock, pause time.Duration) bool {
	if !meta.IsDelegation(conflict) {
		return false
	}
	if d.since.IsZero() {
		d.since = time.Now()
	}
	return time.Since(d.since) < delegationWait && wait.For(ctx, pause) == nil
}

// lockCalls is the part of a Volume that takes, releases and loses file locks.
type lockCalls struct {
	o      *Options
	bg     *background
	link   *session.Link
	client *client
	state  *metacache.State
	inodes *inodeTable
	writer *writer
	fences *fence.Table
	locks  *locks.Table

	waiters *locks.Waiters
	paces   lockPaces

	joining syncx.Turn // keeps JoinLock from joining an owner that it is about to refuse

	pages       pageCaches
	lockedPages lockedPages
	arrivals    atomic.Uint64 // see LockArrivals
	// unknownHolders means that a thread which cannot be seen has asked for a lock, as NFS does.
	unknownHolders atomic.Bool
	// passedLocks are the files whose locks have outlived the last session, in order.
	passedLocks atomic.Pointer[[]honeyant.Ino]
}

// GetLock reports whether lock would be granted. If not, it returns a conflicting lock (F_GETLK).
func (lc *lockCalls) GetLock(ctx context.Context, ino honeyant.Ino, lock filelock.Lock) (granted bool, conflict filelock.Lock, err error) {
	const name = "volume.GetLock"
	if meta.IsLinked(ino) {
		return true, conflict, nil
	}
	if err := lc.client.checkCaller(ctx); err != nil {
		return false, conflict, err
	}
	bounded, cancel := lc.o.within(ctx)
	defer cancel()
	if r, known, err := lc.locks.Get(bounded, ino, lock); known || err != nil {
		if err != nil {
			err = fault(bounded, name, "", err)
		}
		return r.Granted, r.Conflict, err
	}
	conflict, there, err := lc.locks.Conflict(ino, lock)
	if err == nil && lc.state.LockedOnlyHere(ino) {
		return !there, conflict, nil
	}
	var doubt delegationRetry
	for poll := lockPollFirst; ; poll = wait.Next(poll, lockPollFirst, lockPollMost) {
		r, err := ask(ctx, lc.client, name, &meta.GetLock{Volume: lc.o.Volume, Ino: ino, Lock: lock})
		if err != nil {
			return false, filelock.Lock{}, err
		}
		if r.Granted || !doubt.waited(ctx, r.Conflict, poll) {
			return r.Granted, r.Conflict, nil
		}
	}
}

// OwnLocks returns the locks that the owner of lock has in its range.
func (lc *lockCalls) OwnLocks(ino honeyant.Ino, lock filelock.Lock) filelock.List {
	return lc.locks.Own(ino, lock)
}

// SetLock takes a lock or changes its type. It first commits the file's dirty bytes, unless the
// file is private. Once the lock is granted, reads see what other nodes committed before.
//
// Without block, a conflicting lock returns Conflict. With block, the call waits until it gets the
// lock or ctx ends (Interrupted). Options.Deadline does not limit that wait, since F_SETLKW has no
// timeout. Calls that wait get their locks in the order of arrival.
func (lc *lockCalls) SetLock(ctx context.Context, ino honeyant.Ino, lock filelock.Lock, block bool) error {
	if block {
		return lc.WaitLock(ctx, ino, lock, 0, nil)
	}
	return lc.setLock(ctx, ino, lock, func() error { return lc.lockAtOnce(ctx, ino, lock) })
}

// setLock does what precedes and follows a grant. take asks for the lock.
func (lc *lockCalls) setLock(ctx context.Context, ino honeyant.Ino, lock filelock.Lock, take func() error) error {
	const name = "volume.SetLock"
	if meta.IsLinked(ino) {
		return lockLinked(lock)
	}
	in := lc.inodes.hold(ino)
	defer in.release()
	if err := lc.writer.flush(ctx, in, lc.writer.atLock(ctx, in)); err != nil {
		return fault(ctx, name, in.object(), err)
	}
	if metacache.ThreadOf(ctx) == 0 {
		lc.unknownHolders.Store(true)
	}
	in.mu.Lock()
	in.locks++ // before the request: it may be granted even if the reply is lost
	in.mu.Unlock()
	if err := take(); err != nil {
		return fault(ctx, name, in.object(), err)
	}
	in.granted()
	lc.paces.granted(ino)
	return nil
}

// tryLock asks for a lock once. With lease, it first takes the file's lease if that seems worth it.
func (lc *lockCalls) tryLock(ctx context.Context, ino honeyant.Ino, lock filelock.Lock, lease bool) (r meta.LockReply, err error) {
	ctx, cancel := lc.o.within(ctx)
	defer cancel()
	for {
		s, err := lc.link.Live(ctx)
		if err == nil {
			err = lc.client.checkCaller(ctx)
		}
		if err == nil {
			err = lc.lockedPages.awaitDropped(ctx, ino)
		}
		if err != nil {
			return r, err
		}
		if lease {
			lc.state.BeforeLock(ctx, s, ino)
		}
		if r, err = lc.locks.Try(ctx, lockSession{lc.client, s}, ino, lock); !r.Granted {
			lc.state.AfterLock(ino)
		}
		// If the session ended meanwhile, retry: the fence may have missed the grant, or the caller
		// had no lock to lose.
		if !s.Over() {
			return r, err
		}
	}
}

// Unlock makes the file's bytes durable if other machines use the file, and releases the owner's
// locks in the range. It then returns an error if the caller has lost a lock.
func (lc *lockCalls) Unlock(ctx context.Context, ino honeyant.Ino, lock filelock.Lock) error {
	in := lc.inodes.hold(ino)
	defer in.release()
	lc.inodes.mappings.noteUnlock(in, lock, lc.locks.Own(ino, lock), lc.locks.Covers(ino, 0, honeyant.MaxFileSize))
	if err := lc.unlock(ctx, "volume.Unlock", in, lock); err != nil {
		return err
	}
	return lc.client.checkCaller(ctx)
}

func (lc *lockCalls) unlock(ctx context.Context, name string, in *inode, lock filelock.Lock) error {
	if meta.IsLinked(in.ino) {
		return nil
	}
	defer lc.state.AfterLock(in.ino)
	lc.paces.unlocked(in.ino)
	if lock.PID == filelock.MovingPID { // the lock stays at the leader, as an orphan
		lc.state.DoubtLocks()
	}
	flushed := lc.writer.flush(ctx, in, lc.writer.atLock(ctx, in))
	ctx, cancel := lc.o.within(ctx)
	defer cancel()
	if err := lc.giveUp(ctx, in.ino, lock); err != nil {
		return fault(ctx, name, in.object(), err)
	}
	if flushed != nil {
		return fault(ctx, name, in.object(), flushed)
	}
	return nil
}

// giveUp is locks.Table.Unlock. The end of the session fails it only if that has cost the lock.
func (lc *lockCalls) giveUp(ctx context.Context, ino honeyant.Ino, lock filelock.Lock) error {
	err := lc.locks.Unlock(ctx, ino, lock)
	if !errors.Is(err, meta.ErrExpired) {
		return err
	}
	_, late := lc.link.Live(ctx)
	passed := lc.passedLocks.Load()
	if late != nil || passed == nil || !slices.Contains(*passed, ino) {
		return err
	}
	return lc.locks.Unlock(ctx, ino, lock)
}

// ResumeLocks takes over a file's locks, as Options.OnLocks reported them to an earlier process.
// granted is false if that process had another session, so the locks are lost. Call release once
// the file is open again.
func (lc *lockCalls) ResumeLocks(ctx context.Context, ino honeyant.Ino, list filelock.List) (granted bool, release func(), err error) {
	ctx, cancel := lc.o.within(ctx)
	defer cancel()
	in := lc.inodes.holdLocked(ino, list)
	if granted, err = lc.locks.Resume(ctx, ino, list); err != nil {
		err = fault(ctx, "volume.ResumeLocks", in.object(), err)
	}
	return granted, in.release, err
}

// forgetLocks notes that a file's locks have ended with their session.
func (t *inodeTable) forgetLocks(ino honeyant.Ino) {
	in, done := t.peekLocked(ino)
	defer done()
	if in != nil {
		in.locks = 0
	}
}

// holdLocked is hold for an inode whose locks are taken over from an earlier process.
func (t *inodeTable) holdLocked(ino honeyant.Ino, list filelock.List) *inode {
	in := t.hold(ino)
	in.mu.Lock()
	defer in.mu.Unlock()
	in.locks += len(list)
	return in
}

func (lc *lockCalls) newLocks() *locks.Table {
	return locks.New(locks.Options{
		Volume: lc.o.Volume,
		Live: func(ctx context.Context) (locks.Session, error) {
			s, err := lc.link.Live(ctx)
			return lockSession{lc.client, s}, err
		},
		Exclusive: lc.state.Holds,
		Held:      lc.state.Keeps,
		Commit: func(ctx context.Context, ino honeyant.Ino) error {
			in := lc.inodes.hold(ino)
			defer in.release()
			return lc.writer.flush(ctx, in, committed)
		},
		BeforeRelease: lc.commitLocked,
		WriteBack:     lc.writeBack,
		WorthKeeping:  lc.worthKeeping,
		AwaitNoRival:  lc.awaitNoRival,
		BeforeResume:  lc.drainPages,
		Granted:       lc.noteArrival,
		Changed: func(ino honeyant.Ino, list filelock.List) {
			if lc.o.OnLocks != nil {
				lc.o.OnLocks(ino, list)
			}
			lc.waiters.Changed(ino, list)
		},
		Agreed: func(ino honeyant.Ino, list filelock.List) {
			if lc.o.OnLocks != nil && lc.o.Ledger != nil {
				handover.To(lc.o.Ledger).AgreedLocks(ino, list)
			}
		},
		Start:    func(run func(context.Context)) { lc.bg.start(func() { run(lc.bg.ctx) }) },
		Deadline: lc.o.Deadline,
		Log:      lc.o.Log,
	})
}

// wholeFile returns a lock range that covers all of an owner's locks.
func wholeFile(kind filelock.Kind, owner uint64) filelock.Lock {
	return filelock.Lock{Kind: kind, Owner: owner, End: math.MaxInt64}
}

// lockLinked grants every shared lock and no exclusive one, so no lock has to be recorded.
func lockLinked(lock filelock.Lock) error {
	if lock.Write {
		return honeyant.E("volume.SetLock", honeyant.ReadOnly, "", errors.New("a linked bucket has only shared locks"))
	}
	return nil
}

// loseLocks fences the descriptors that relied on locks. It returns the files whose locks were not
// taken through any guarded File. See fence.Table.Lose.
func (lc *lockCalls) loseLocks(locks map[honeyant.Ino]filelock.List, device uint64) (unclaimed []honeyant.Ino) {
	fenced, unclaimed := lc.fences.Lose(locks, device)
	if len(fenced) > 0 {
		lc.o.Log.Error("programs lost their file locks; they get EIO until they close their files", "descriptors", len(fenced))
		slices.Sort(fenced)
		lc.bg.start(func() { lc.state.Invalidate(slices.Compact(fenced), metacache.ChangedRemotely) })
	}
	return unclaimed
}

// FenceResumed fences the descriptors that relied on locks which ResumeLocks could not take over.
// Call it for each mount after reopening its files and before serving it.
func (lc *lockCalls) FenceResumed(device uint64) { lc.loseLocks(lc.locks.Forfeited(), device) }

// MountsResumed tells the volume that FenceResumed has been called for all mounts, and that they
// are served.
func (lc *lockCalls) MountsResumed() {
	lc.locks.ForgetForfeited()
	lc.lockedPages.reachPages()
}

// lockSession adapts a session to package locks.
type lockSession struct {
	c *client
	s *session.Session
}

// ID implements locks.Session.
func (l lockSession) ID() honeyant.SessionID { return l.s.Meta.ID() }

// Do implements locks.Session. It never retries under another session.
func (l lockSession) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	r, err := l.c.state.Do(ctx, l.s, op)
	if honeyant.KindOf(err) == honeyant.Fenced {
		l.c.fence(l.s)
	}
	return r, err
}
