package nfs

import (
	"context"
	"math"
	"time"

	"github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta/filelock"
)

const (
	// takeoverTime is how long a reclaim waits for the colony to give up the client's former node.
	takeoverTime = 15 * time.Second

	maxWaiters    = 256
	lockPollFirst = 5 * time.Millisecond
	lockPollMost  = 250 * time.Millisecond
)

func (d *decoder) lockType() (write, waits bool) {
	t := nfsv4.NfsLockType4(d.upTo(int(nfsv4.WRITEW_LT)))
	return t == nfsv4.WRITE_LT || t == nfsv4.WRITEW_LT, t >= nfsv4.READW_LT
}

func (d *decoder) lockRange(write bool) (filelock.Lock, error) {
	off, length := d.uint64(), d.uint64()
	l := filelock.Lock{Kind: filelock.Posix, Write: write, PID: filelock.ClientPID, Start: off, End: filelock.MaxEnd}
	if length == 0 || off > filelock.MaxEnd || length != math.MaxUint64 && off+length < off {
		return l, errInval
	}
	if length != math.MaxUint64 {
		l.End = min(off+length-1, filelock.MaxEnd)
	}
	return l, nil
}

// deny appends the lock that is in the way.
func (c *compound) deny(l filelock.Lock) error {
	d := nfsv4.Lock4denied{Offset: l.Start, Length: l.End - l.Start + 1, Locktype: nfsv4.READ_LT}
	if l.End == filelock.MaxEnd {
		d.Length = math.MaxUint64
	}
	if l.Write {
		d.Locktype = nfsv4.WRITE_LT
	}
	if err := c.out.value(&d); err != nil {
		return err
	}
	return errDenied
}

// locker reads who asks for a lock and returns that owner's state, which may be new.
func (c *compound) locker(write bool) (*state, error) {
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	need := uint32(shareRead)
	if write {
		need = shareWrite
	}
	if isNew := c.in.bool(); !isNew {
		id, _ := c.in.stateID(), c.in.uint32()
		st, err := c.find(id, c.cur, lockState)
		if err == nil && st.open.access&need == 0 {
			return nil, errOpenMode
		}
		return st, err
	}
	_, id, _ := c.in.uint32(), c.in.stateID(), c.in.uint32()
	owner, name := c.owner()
	open, err := c.find(id, c.cur, openState)
	if err != nil {
		return nil, err
	}
	if open.access&need == 0 {
		return nil, errOpenMode
	}
	for _, st := range c.s.files[open.ino] {
		if st.open == open && st.owner == owner {
			if len(st.locks) == 0 { // Linux uses an owner's name again while it still frees the old ID
				c.client.assignID(st)
			}
			return st, nil
		}
	}
	st := &state{kind: lockState, open: open, owner: owner, ownerName: string(name)}
	return st, c.attach(st, open.file)
}

func (c *compound) lock() error {
	write, waits := c.in.lockType()
	reclaim := c.in.bool()
	l, err := c.in.lockRange(write)
	if err != nil {
		return err
	}
	c.noteRequest(reclaim)
	if err := c.mayHold(holdsLocks, reclaim); err != nil {
		return err
	}
	st, err := c.locker(write)
	if err != nil {
		return err
	}
	if l.Owner = st.owner; reclaim {
		l.PID = filelock.MovingPID
	}
	if err = c.takeLock(st, l); err != nil {
		c.s.dropUntold(st)
	}
	if reclaim && honeyant.KindOf(err) == honeyant.NotPermitted {
		return errNoGrace
	}
	if honeyant.KindOf(err) != honeyant.Conflict {
		return err
	}
	free, other, err := c.v.GetLock(c.ctx, st.ino, l)
	switch {
	case err != nil:
		return err
	case reclaim && (free || other.Owner == l.Owner || time.Since(c.client.born) < takeoverTime):
		return errDelay
	case reclaim:
		return errReclaimConflict
	case free: // by now
		other = l
	}
	if waits && c.session != nil {
		c.s.notifyWhenFree(st, l)
	}
	return c.deny(other)
}

func (c *compound) takeLock(st *state, l filelock.Lock) error {
	s := c.s
	st.locking.Lock()
	defer st.locking.Unlock()
	s.mu.Lock()
	detached, full := st.detached, s.full("locks", s.ranges, memoryPerLock)
	s.mu.Unlock()
	session := c.v.Session()
	switch {
	case full:
		return errNoSpc
	case detached || session == 0:
		return errDelay
	}
	if err := c.v.SetLock(c.ctx, st.ino, l, false); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.client.lockSession == 0 {
		c.client.lockSession = session
	}
	before := len(st.locks)
	_, _, err := st.locks.Lock(0, l)
	s.ranges += len(st.locks) - before
	c.advance(st)
	return err
}

// dropUntold removes a lock state whose ID the client has never heard, and so will not free.
func (s *Server) dropUntold(st *state) {
	var gone []*state
	st.locking.Lock()
	s.mu.Lock()
	if st.id.Seqid == 0 {
		gone = s.detach(st)
	}
	s.mu.Unlock()
	st.locking.Unlock()
	s.release(gone)
}

func (c *compound) testLock() error {
	write, _ := c.in.lockType()
	l, err := c.in.lockRange(write)
	if err != nil {
		return err
	}
	l.Owner, _ = c.owner()
	if _, err := c.regular(c.cur); err != nil {
		return err
	}
	free, other, err := c.v.GetLock(c.ctx, c.cur.ino, l)
	if err != nil || free {
		return err
	}
	return c.deny(other)
}

func (c *compound) unlock() error {
	_, _, id := c.in.uint32(), c.in.uint32(), c.in.stateID()
	l, err := c.in.lockRange(false)
	if err != nil {
		return err
	}
	s := c.s
	s.mu.Lock()
	st, err := c.find(id, c.cur, lockState)
	s.mu.Unlock()
	if err != nil {
		return err
	}
	l.Owner = st.owner
	st.locking.Lock()
	defer st.locking.Unlock()
	if err := c.v.Unlock(c.ctx, st.ino, l); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	before := len(st.locks)
	_, err = st.locks.Unlock(0, l)
	s.ranges += len(st.locks) - before
	c.advance(st)
	return err
}

// releaseLocks gives back the locks of a detached state.
func (s *Server) releaseLocks(st *state) {
	st.locking.Lock()
	defer st.locking.Unlock()
	s.unlockAll(context.Background(), st.ino, st.locks, st.client.moved.Load())
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ranges -= len(st.locks)
	st.locks = nil
}

// unlockAll releases locks. If their client has moved, it leaves them for a reclaim.
func (s *Server) unlockAll(ctx context.Context, ino honeyant.Ino, list filelock.List, moved bool) {
	for _, l := range list {
		if l.PID = filelock.ClientPID; moved {
			l.PID = filelock.MovingPID
		}
		_ = s.v.Unlock(ctx, ino, l) // the volume keeps telling the leader
	}
}

type waiter struct {
	ino  honeyant.Ino
	lock filelock.Lock
}

// notifyWhenFree tells a client when to ask for a lock again. Left alone, it waits for up to 30 s.
// A place in the lock's queue would hold others up until the client asks, so this polls.
func (s *Server) notifyWhenFree(st *state, l filelock.Lock) {
	w := waiter{st.ino, l}
	s.mu.Lock()
	defer s.mu.Unlock()
	_, polling := s.waiters[w]
	if !polling && len(s.waiters) >= maxWaiters {
		return
	}
	if s.waiters[w] = time.Now(); polling {
		return
	}
	s.start(func() {
		if !s.pollLock(w) {
			return
		}
		var op encoder
		op.uint32(uint32(nfsv4.OP_CB_NOTIFY_LOCK))
		s.encodeHandle(&op, st.root, st.ino)
		op.uint64(st.client.id)
		op.string(st.ownerName)
		_ = s.callBack(st.client, op.b) // only a hint
	})
}

// pollLock reports whether the lock became free while the client kept asking for it.
func (s *Server) pollLock(w waiter) bool {
	for pause := lockPollFirst; wait.For(s.ctx, pause) == nil; pause = wait.Next(pause, 0, lockPollMost) {
		free, _, err := s.v.GetLock(s.ctx, w.ino, w.lock)
		s.mu.Lock()
		done := free || err != nil || time.Since(s.waiters[w]) > leaseTime
		if done {
			delete(s.waiters, w)
		}
		s.mu.Unlock()
		if done {
			return free
		}
	}
	return false
}
