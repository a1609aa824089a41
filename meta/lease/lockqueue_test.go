package lease_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/lease"
)

var file = lease.OpenFile{Volume: 1, Ino: 7}

func lockOf(s honeyant.SessionID) filelock.Lock {
	return filelock.Lock{Kind: filelock.Flock, Write: true, Session: s, Owner: 1, End: filelock.MaxEnd}
}

// rig is a table whose file session 1 has locked.
type rig struct {
	*lease.LockQueue
	t     *testing.T
	locks chan filelock.List // has one
}

func withQueue(t *testing.T, test func(r *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, locks: make(chan filelock.List, 1)}
		r.locks <- filelock.List{lockOf(1)}
		r.LockQueue = lease.NewLockQueue(lease.QueueOptions{
			Locks: func(lease.OpenFile) filelock.List {
				l := <-r.locks
				r.locks <- l
				return append(filelock.List(nil), l...)
			},
			IsDelegation: func(filelock.Lock) bool { return false },
			Silent:       func(honeyant.SessionID) bool { return false },
		})
		test(r)
	})
}

// unlock frees the file, and does not tell the table.
func (r *rig) unlock() {
	<-r.locks
	r.locks <- nil
}

func (r *rig) await(s honeyant.SessionID, waited, hold time.Duration) bool {
	ask, _ := r.Await(r.t.Context(), file, lockOf(s), waited, hold)
	return ask
}

// wantTurn fails unless all sessions but the given one must yield. 0 is nobody's turn.
func (r *rig) wantTurn(turn honeyant.SessionID) {
	r.t.Helper()
	for s := honeyant.SessionID(1); s <= 3; s++ {
		if got := r.Reserved(file, s, lockOf(s)); got != (turn != 0 && s != turn) {
			r.t.Errorf("session %d must yield: %v", s, got)
		}
	}
}

// A new leader hears of the waiters in any order.
func TestTheLongestWaitGoesFirst(t *testing.T) {
	withQueue(t, func(r *rig) {
		r.await(2, time.Second, 0)
		r.await(3, time.Minute, 0)
		r.wantTurn(0)
		r.unlock()
		r.wantTurn(3)
		r.Leave(file, lockOf(3))
		r.wantTurn(2)
	})
}

// The next daemon resumes the session, and does not know how long the call has waited.
func TestAWaiterKeepsItsPlaceThroughARestart(t *testing.T) {
	withQueue(t, func(r *rig) {
		r.await(2, 0, time.Millisecond)
		r.await(3, 0, lease.Hold)
		r.await(2, 0, 0)
		r.unlock()
		r.wantTurn(2)
	})
}

func TestAWaiterThatNeverTakesItsLockIsDropped(t *testing.T) {
	withQueue(t, func(r *rig) {
		r.await(2, 0, 0)
		r.unlock()
		for began := time.Now(); time.Since(began) < lease.TurnTime; time.Sleep(lease.TurnTime / 4) {
			r.await(2, time.Hour, 0)
			r.wantTurn(2)
		}
		r.wantTurn(0)
	})
}

func TestAMissedChangeDelaysAWaiterBriefly(t *testing.T) {
	withQueue(t, func(r *rig) {
		time.AfterFunc(time.Millisecond, r.unlock)
		if !r.await(2, 0, lease.Hold) {
			r.t.Error("the waiter was not told")
		}
	})
}
