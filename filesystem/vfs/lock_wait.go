package vfs

// A lock call takes its place in its file's queue, and asks whenever the queue says so. Each
// request takes the same path as that of a call which does not wait, so a lock that was waited for
// carries its writes like any other.

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/buffers"
	"github.com/honeyant/honeyant/filesystem/vfs/locks"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
)

// WaitLock is SetLock with block. If it has to wait, it first calls waiting, whose error ends it.
// That may be nil. resumed is 0, or else the rank of a call that began under an earlier process.
func (lc *lockCalls) WaitLock(ctx context.Context, ino honeyant.Ino, lock filelock.Lock, resumed uint64, waiting func() error) error {
	return lc.setLock(ctx, ino, lock, func() error { return lc.awaitLock(ctx, ino, lock, resumed, waiting) })
}

// LocalConflicts returns this machine's locks that are in the way of lock. It sends no message.
func (lc *lockCalls) LocalConflicts(ino honeyant.Ino, lock filelock.Lock) filelock.List {
	return lc.locks.Conflicts(ino, lock)
}

// awaitLock asks for a lock until it is granted or ctx ends.
func (lc *lockCalls) awaitLock(ctx context.Context, ino honeyant.Ino, lock filelock.Lock, resumed uint64, waiting func() error) error {
	call := lc.waiters.Join(ino, lock, true, resumed)
	defer call.Leave()
	announced := waiting == nil
	check := func() error {
		if err := lc.client.checkCaller(ctx); err != nil || announced {
			return err
		}
		announced = true
		return waiting()
	}
	for {
		if err := call.Await(ctx, check); err != nil {
			return interrupted(ctx, err)
		}
		// Only the waits end with ctx. An abandoned request could still be granted, and nobody
		// would release that lock.
		r, err := lc.tryLock(context.WithoutCancel(ctx), ino, lock, lc.paces.worthTurns(ino))
		if err != nil {
			return err
		}
		if !r.Granted && r.Conflict.Session != lc.client.session() || lc.state.LockedInTurns(ino) {
			lc.paces.competed(ino)
		}
		if r.Granted {
			return nil
		}
		call.Refused(r.Conflict)
	}
}

// interrupted gives the end of ctx its kind, also if that is a deadline.
func interrupted(ctx context.Context, err error) error {
	if ctx.Err() == nil {
		return err
	}
	return honeyant.E("", honeyant.Interrupted, "", err)
}

// lockAtOnce returns Conflict if a lock is in the way. Calls that have just been woken ask first.
func (lc *lockCalls) lockAtOnce(ctx context.Context, ino honeyant.Ino, lock filelock.Lock) error {
	steady := context.WithoutCancel(ctx) // as in awaitLock
	var doubt delegationRetry
	for poll := lockPollFirst; ; poll = wait.Next(poll, lockPollFirst, lockPollMost) {
		call := lc.waiters.Join(ino, lock, false, 0)
		_ = call.Await(steady, nil) // it neither sleeps nor is interrupted
		r, err := lc.tryLock(steady, ino, lock, true)
		call.Leave()
		if err != nil || r.Granted {
			return err
		}
		if !doubt.waited(ctx, r.Conflict, poll) {
			return honeyant.Conflict
		}
	}
}

func (lc *lockCalls) newWaiters() *locks.Waiters {
	return locks.NewWaiters(locks.WaiterOptions{
		Volume:    lc.o.Volume,
		Session:   func() honeyant.SessionID { return lc.link.Current().Meta.ID() },
		Owns:      func(ino honeyant.Ino, lock filelock.Lock) bool { return len(lc.locks.Own(ino, lock)) > 0 },
		Exclusive: lc.state.Holds,
		Send:      lc.waitAtLeader,
		Start:     func(run func(context.Context)) bool { return lc.bg.start(func() { run(lc.bg.ctx) }) },
	})
}

func (lc *lockCalls) waitAtLeader(ctx context.Context, op *meta.AwaitLock) (*meta.LockReply, error) {
	ctx, cancel := context.WithTimeout(ctx, max(lc.o.Deadline, queueDeadline))
	defer cancel()
	return meta.Do(ctx, lc.link.Current().Meta, op)
}

// worthKeeping is locks.Options.WorthKeeping.
func (lc *lockCalls) worthKeeping(ino honeyant.Ino) bool {
	in, done := lc.inodes.peekLocked(ino)
	defer done()
	return in != nil && !buffers.FitTwins(in.size())
}

// awaitNoRival is locks.Options.AwaitNoRival.
func (lc *lockCalls) awaitNoRival(ctx context.Context, ino honeyant.Ino) bool {
	r, err := lc.waitAtLeader(ctx, &meta.AwaitLock{Volume: lc.o.Volume, Ino: ino, Lock: meta.Delegation()[0]})
	return err == nil && r.Granted
}

// queueDeadline is the least deadline of a request that waits at the leader, for a second.
const queueDeadline = 3 * time.Second
