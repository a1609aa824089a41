package nfs

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	v4 "github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta/filelock"
)

func TestRetryIsNotCarriedOutAgain(t *testing.T) {
	run(t, func(r *rig, c *testClient) {
		first := last[v4.ChangeInfo4](c.at("", 0, mkdirOp("d")))
		again := r.over(r.dial("127.0.0.2:701"))
		again.session, again.seq = c.session, c.seq-1
		is(r, "the reply", last[v4.ChangeInfo4](again.at("", 0, mkdirOp("d"))), first)
		c.at("", errExist, mkdirOp("d"))
		c.seq--
		c.do(errSeqFalseRetry)
		r.put("f", string(make([]byte, 2*maxCached)), 0o644)
		c.at("f", 0, readOp(anonymousID))
		c.seq--
		c.at("f", errRetryUncachedRep, readOp(anonymousID))
		c.seq++
		c.do(errSeqMisordered)
		c.bare(errOpNotInSession, commitOp)
	})
}

func TestShareModes(t *testing.T) {
	run(t, func(r *rig, a *testClient) {
		r.put("f", "x", 0o644)
		b := r.mount("b")
		id := last[stateID](a.at("f", 0, openOp(shareRead, shareWrite)))
		a.at("f", errOpenMode, writeOp(id, 0, nil))
		b.at("f", errShareDenied, openOp(shareWrite, 0))
		b.at("f", errShareDenied, openOp(shareRead, shareRead))
		b.at("f", errLocked, writeOp(anonymousID, 0, nil))
		b.at("f", errBadStateID, readOp(id))
		next := last[stateID](a.at("f", 0, &v4.NfsArgop4_OP_OPEN_DOWNGRADE{OpopenDowngrade: v4.OpenDowngrade4args{OpenStateid: id, ShareAccess: shareRead}}))
		b.at("f", 0, openOp(shareWrite, 0), closeOp(currentID))
		a.at("f", errOldStateID, closeOp(id))
		a.at("f", 0, closeOp(next))
		is(r, "open files", r.s.v.Stats().OpenFiles, 0)
	})
}

func byteLock(at uint64) filelock.Lock {
	return filelock.Lock{Kind: filelock.Posix, Write: true, Owner: 7, Start: at, End: at}
}

// locked reports whether another node finds a byte of f locked.
func (r *rig) locked(at uint64) bool {
	free, _, err := r.other.GetLock(r.Context(), r.stat("f").Ino, byteLock(at))
	r.ok(err)
	return !free
}

func (c *testClient) createLocked() { c.at("", 0, createOp("f", 1), lockOp(currentID, 0, false)) }

func TestLocksAreThoseOfTheVolume(t *testing.T) {
	run(t, func(r *rig, c *testClient) {
		c.createLocked()
		is(r, "bytes 9 and 10", [2]bool{r.locked(9), r.locked(10)}, [2]bool{true, false})
		ino, id := r.stat("f").Ino, c.open("f", shareBoth)
		r.ok(r.other.SetLock(r.Context(), ino, byteLock(25), false))
		is(r, "in the way", last[v4.Lock4denied](c.at("f", errDenied, lockOp(id, 20, false))).Offset, 25)
		r.ok(r.other.Unlock(r.Context(), ino, byteLock(25)))
		is(r, "callback", (<-c.callbacks).GetArgop(), v4.OP_CB_NOTIFY_LOCK)
		c.at("f", 0, lockOp(id, 20, false), closeOp(id))
		is(r, "locked after close", r.locked(0) || r.locked(20), false)
	})
}

// Linux sends FREE_STATEID in the background, so the owner's next LOCK can overtake it.
func TestLateFreeTakesNoLockAway(t *testing.T) {
	run(t, func(r *rig, c *testClient) {
		open := last[stateID](c.at("", 0, createOp("f", 1)))
		unlock := &v4.NfsArgop4_OP_LOCKU{Oplocku: v4.Locku4args{Locktype: v4.WRITE_LT, LockStateid: currentID, Length: 10}}
		old := last[stateID](c.at("f", 0, lockOp(open, 0, false), unlock))
		next := last[stateID](c.at("f", 0, lockOp(open, 0, false), unlock))
		c.do(errBadStateID, &v4.NfsArgop4_OP_FREE_STATEID{OpfreeStateid: v4.FreeStateid4args{FsaStateid: old}})
		c.at("f", 0, readOp(next))
	})
}

func TestLocksEndAndCannotBeReclaimed(t *testing.T) {
	for name, end := range map[string]func(*rig, *testClient){
		"silence":        func(r *rig, c *testClient) { time.Sleep(2 * leaseTime); c.do(errBadSession) },
		"client reboots": func(r *rig, c *testClient) { c.hello("a", 2) },
		"server closed":  func(r *rig, c *testClient) { r.s.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(r *rig, c *testClient) {
				c.createLocked()
				end(r, c)
				is(r, "locked", r.locked(0), false)
				r.start(Options{Node: 2})
				r.connect("a").at("f", errNoGrace, reopenOp(), lockOp(currentID, 0, true))
			})
		})
	}
}

func TestSameHostNameTakesNoLocksAway(t *testing.T) {
	run(t, func(r *rig, c *testClient) {
		c.createLocked()
		r.over(r.dial("127.0.0.3:700")).bare(errClIDInUse, exchange("a", 2))
	})
}

func TestGrace(t *testing.T) {
	for _, returns := range []bool{true, false} {
		run(t, func(r *rig, _ *testClient) {
			held := map[honeyant.Ino]filelock.List{}
			v, _ := r.colony.OpenLeased(r, func(o *vfs.Options) {
				o.OnLocks = func(ino honeyant.Ino, l filelock.List) {
					held = map[honeyant.Ino]filelock.List{ino: append(filelock.List{}, l...)}
				}
			})
			r.start(Options{Node: 2, Volume: v})
			a := r.mount("a")
			a.createLocked()
			a.at("f", 0, openOp(shareBoth, 0), lockOp(currentID, 10, false))
			r.ok(v.SetLock(r.Context(), r.stat("f").Ino, byteLock(50), false))
			r.s.Leave()
			r.start(Options{Node: 2, Volume: v, Inherited: held})
			b := r.mount("b")
			id := b.open("f", shareBoth)
			b.at("f", errGrace, lockOp(id, 10, false))
			if returns {
				a = r.connect("a")
				a.at("f", 0, reopenOp(), lockOp(currentID, 0, true))
				a.reclaimed()
			} else {
				time.Sleep(leaseTime + time.Second)
				r.connect("a").at("f", errNoGrace, reopenOp(), lockOp(currentID, 0, true))
			}
			b.at("f", 0, lockOp(id, 10, false))
			is(r, "the reclaimed lock", r.locked(0), returns)
			is(r, "the lock of a mount", r.locked(50), true)
		})
	}
}

func (c *testClient) delegation(path string) (id stateID, ok bool) {
	d, ok := last[v4.Open4resok](c.at(path, 0, openOp(shareRead, 0))).Delegation.(*v4.OpenDelegation4_OPEN_DELEGATE_READ)
	if !ok {
		return id, false
	}
	return d.Read.Stateid, true
}

func runDelegated(t *testing.T, test func(*rig, *testClient, stateID)) {
	run(t, func(r *rig, c *testClient) {
		r.put("f", "old", 0o444)
		r.put("writable", "old", 0o644)
		c.handle("f")
		c.handle("writable")
		time.Sleep(5 * time.Second)
		_, ok := c.delegation("writable")
		is(r, "a writable file is delegated", ok, false)
		id, ok := c.delegation("f")
		is(r, "delegated", ok, true)
		time.Sleep(5 * time.Second)
		is(r, "recalls without a reason", len(c.callbacks), 0)
		test(r, c, id)
	})
}

func (c *testClient) recalled() stateID {
	return (<-c.callbacks).(*v4.NfsCbArgop4_OP_CB_RECALL).Opcbrecall.Stateid
}

func TestChangeWaitsForTheDelegation(t *testing.T) {
	runDelegated(t, func(r *rig, c *testClient, id stateID) {
		f, done, began := c.handle("f"), make(chan error, 1), time.Now()
		go func() { done <- r.fs.Chmod("f", 0o400) }()
		is(r, "recalled", c.recalled(), id)
		time.Sleep(recallDeadline / 4)
		is(r, "changes before the return", len(done), 0)
		c.do(0, f, getAttrOp(namesOnly), &v4.NfsArgop4_OP_DELEGRETURN{Opdelegreturn: v4.Delegreturn4args{DelegStateid: id}})
		r.ok(<-done)
		is(r, "before the deadline", time.Since(began) < recallDeadline, true)
	})
}

func TestDelegationIsRevoked(t *testing.T) {
	runDelegated(t, func(r *rig, c *testClient, id stateID) {
		b := r.mount("b")
		b.at("f", errDelay, openOp(shareWrite, 0))
		time.Sleep(leaseTime)
		b.open("f", shareWrite)
		is(r, "flags", last[v4.Sequence4resok](c.do(0)).SrStatusFlags, v4.SEQ4_STATUS_RECALLABLE_STATE_REVOKED)
		c.at("f", errDelegRevoked, readOp(id))
		c.do(0, &v4.NfsArgop4_OP_FREE_STATEID{OpfreeStateid: v4.FreeStateid4args{FsaStateid: id}})
		is(r, "flags", last[v4.Sequence4resok](c.do(0)).SrStatusFlags, 0)
	})
}

func TestDelegationEndsWithTheLease(t *testing.T) {
	runDelegated(t, func(r *rig, c *testClient, id stateID) {
		r.colony.CutQuorum(true)
		defer r.colony.CutQuorum(false)
		time.Sleep(1500 * time.Millisecond)
		synctest.Wait()
		is(r, "recalls", len(c.callbacks), 1)
	})
}

func TestTooManyClientsAreRefused(t *testing.T) {
	run(t, func(r *rig, c *testClient) {
		for i := range minMemory/memoryPerClient - 1 {
			c.bare(0, exchange(fmt.Sprint(i), 1))
		}
		c.bare(errNoSpc, exchange("one more", 1))
		c.at("", 0)
	})
}
