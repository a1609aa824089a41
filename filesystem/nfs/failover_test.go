package nfs

import (
	"testing"
	"time"

	v4 "github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant"
)

// failOver ends the node without a goodbye, and starts a server on another one.
func (r *rig) failOver() {
	r.s.Leave()
	r.crash()
	r.start(Options{Node: r.s.o.Node + 1})
}

func (c *testClient) reclaim(want status, start uint64) {
	c.Helper()
	c.at("f", want, reopenOp(), lockOp(currentID, start, true))
}

func TestLocksOutliveTheirNode(t *testing.T) {
	run(t, func(r *rig, a *testClient) {
		a.createLocked()
		for range 2 {
			r.failOver()
			time.Sleep(leaseTime)
			is(r, "a mount's lock", honeyant.KindOf(r.other.SetLock(r.Context(), r.stat("f").Ino, byteLock(0), false)), honeyant.Conflict)
			r.mount("b").at("f", errDenied, openOp(shareBoth, 0), lockOp(currentID, 0, false))
			r.connect("c").reclaim(errNoGrace, 0)
			a = r.connect("a")
			a.reclaim(errNoGrace, 1) // one byte more than it had
			a.reclaim(0, 0)
		}
		a.at("f", 0, reopenOp(), closeOp(currentID))
		is(r, "locked after close", r.locked(0), false)
	})
}

func TestLateReclaimFailsOnlyIfSomebodyHadTheLock(t *testing.T) {
	for _, want := range []status{0, errNoGrace} {
		run(t, func(r *rig, a *testClient) {
			a.createLocked()
			r.failOver()
			time.Sleep(2 * leaseTime)
			is(r, "locked after the grace period", r.locked(0), false)
			if ino := r.stat("f").Ino; want != 0 {
				r.ok(r.other.SetLock(r.Context(), ino, byteLock(0), false))
				r.ok(r.other.Unlock(r.Context(), ino, byteLock(0)))
			}
			r.connect("a").reclaim(want, 0)
		})
	}
}

func TestLocksOutliveACut(t *testing.T) {
	run(t, func(r *rig, a *testClient) {
		a.createLocked()
		r.crash()
		r.s.v.GetLock(r.Context(), honeyant.RootIno, byteLock(0)) // the node finds out
		time.Sleep(10 * time.Second)
		a.do(errBadSession)
		is(r, "locked", r.locked(0), true)
		r.ok(r.s.v.Reset(r.Context(), r.colony.NewLeased(r, nil)))
		a.hello("a", 1).reclaim(0, 0)
	})
}

func TestLocksOutliveARestart(t *testing.T) {
	run(t, func(r *rig, a *testClient) {
		a.createLocked()
		r.s.Leave()
		_, release, err := r.s.v.ResumeLocks(r.Context(), r.stat("f").Ino, nil) // no mount has it open
		r.ok(err)
		release()
		is(r, "locked", r.locked(0), true)
		r.start(Options{Node: 1, Volume: r.s.v})
		r.connect("a").reclaim(0, 0)
	})
}

func TestLocksLeaveANodeThatLives(t *testing.T) {
	run(t, func(r *rig, a *testClient) {
		a.createLocked()
		r.start(Options{Node: 2})
		a = r.connect("a")
		for range 2 {
			a.reclaim(errDelay, 0)
			time.Sleep(leaseTime)
			is(r, "locked", r.locked(0), true)
		}
		a.reclaim(0, 0)
	})
}

func TestShareModesAcrossNodes(t *testing.T) {
	run(t, func(r *rig, b *testClient) {
		export := func() { r.export(&Export{Path: "/", NoRootSquash: true, ShareModes: true}) }
		export()
		b.at("", 0, createOp("f", 1))
		r.start(Options{Node: 2})
		export()
		a, deny := r.mount("mac"), openOp(shareRead, shareWrite)
		a.at("f", errShareDenied, deny)
		b.at("f", 0, openOp(shareBoth, 0), closeOp(currentID)) // the refused open left nothing
		a.at("f", 0, deny)
		b.at("f", errShareDenied, openOp(shareWrite, 0))
		b.at("f", errLocked, writeOp(anonymousID, 0, nil))
		b.at("f", 0, openOp(shareRead, 0), closeOp(currentID))
		is(r, "bytes are locked", r.locked(0), false)

		r.failOver()
		export()
		b.at("f", errShareDenied, openOp(shareWrite, 0))
		deny.Opopen.Claim = &v4.OpenClaim4_CLAIM_PREVIOUS{}
		a = r.connect("mac")
		id := last[stateID](a.at("f", 0, deny))
		a.at("f", 0, &v4.NfsArgop4_OP_OPEN_DOWNGRADE{OpopenDowngrade: v4.OpenDowngrade4args{OpenStateid: id, ShareAccess: shareRead}})
		b.open("f", shareWrite)
		b.at("f", errShareDenied, openOp(shareRead, shareRead))
	})
}
