package nfs

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	v4 "github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
)

func setClientIDOp(name string, boot byte) op {
	return &v4.NfsArgop4_OP_SETCLIENTID{Opsetclientid: v4.Setclientid4args{Client: v4.NfsClientId4{Id: []byte(name), Verifier: [8]byte{boot}}}}
}

// dial40 returns a new connection for NFS 4.0.
func (r *rig) dial40(from string) *testClient {
	c := r.over(r.dial(from))
	c.v40 = true
	return c
}

func (r *rig) mount40(name string, boot byte) *testClient {
	c := r.dial40("127.0.0.2:700")
	id := last[v4.Setclientid4resok](c.do(0, setClientIDOp(name, boot)))
	c.do(0, &v4.NfsArgop4_OP_SETCLIENTID_CONFIRM{OpsetclientidConfirm: v4.SetclientidConfirm4args(id)})
	c.id = id.Clientid
	return c
}

// mine puts the client's ID into an OPEN.
func (c *testClient) mine(o op) op {
	o.(*v4.NfsArgop4_OP_OPEN).Opopen.Owner.Clientid = c.id
	return o
}

func (c *testClient) renewOp() op {
	return &v4.NfsArgop4_OP_RENEW{Oprenew: v4.Renew4args{Clientid: c.id}}
}

// createLocked40 returns the IDs of the open and of the lock.
func (c *testClient) createLocked40() (open, lock stateID) {
	open = last[stateID](c.at("", 0, c.mine(createOp("f", 1))))
	return open, last[stateID](c.at("f", 0, lockOp(open, 0, false)))
}

func (c *testClient) reclaim40(want status) {
	c.Helper()
	c.at("f", want, lockOp(last[stateID](c.at("f", 0, c.mine(reopenOp()))), 0, true))
}

func TestV40SharesLocksAndRules(t *testing.T) {
	run(t, func(r *rig, newer *testClient) {
		c := r.mount40("a", 1)
		open, lock := c.createLocked40()
		c.at("f", 0, writeOp(lock, v4.FILE_SYNC4, []byte("x")))
		is(r, "on another node", string(vfstest.ReadFile(r.T, r.fs, "f")), "x")
		newer.at("f", errDenied, openOp(shareBoth, 0), lockOp(currentID, 0, false))
		newer.at("f", errShareDenied, openOp(shareRead, shareWrite))
		release := &v4.NfsArgop4_OP_RELEASE_LOCKOWNER{OpreleaseLockowner: v4.ReleaseLockowner4args{LockOwner: v4.StateOwner4{Clientid: c.id}}}
		c.do(errLocksHeld, release)
		c.at("f", 0, &v4.NfsArgop4_OP_LOCKU{Oplocku: v4.Locku4args{Locktype: v4.WRITE_LT, LockStateid: lock, Length: 10}}, release)
		is(r, "locked", r.locked(0), false)
		c.at("f", errBadStateID, readOp(lock))
		c.at("f", errBadStateID, closeOp(currentID))
		c.at("f", 0, closeOp(open))

		c.do(errOpIllegal, exchange("a", 1))
		newer.do(errNotSupp, c.renewOp())
		r.export(&Export{Path: "/"})
		c.at("f", errAccess, readOp(anonymousID))
		r.export(&Export{Path: "/", NoRootSquash: true, ReadOnly: true})
		c.at("", errROFS, removeOp("f"))
	})
}

func TestV40RetryIsNotCarriedOutAgain(t *testing.T) {
	run(t, func(r *rig, _ *testClient) {
		c := r.mount40("b", 1)
		c.at("", 0, mkdirOp("d"))
		other := r.dial40("127.0.0.3:700")
		for i := range 400 { // more than are kept
			other.at("", errNoEnt, removeOp(fmt.Sprint(i)))
		}
		r.s.mu.Lock()
		is(r, "within the limit", r.s.kept[netip.MustParseAddr("127.0.0.3")].bytes <= memoryPerClient, true)
		r.s.mu.Unlock()
		again := r.dial40("127.0.0.2:701")
		again.seq = c.seq - 1
		again.at("", 0, mkdirOp("d"))
		again.at("", errExist, mkdirOp("d"))
		next := r.mount40("the next program", 1) // whose numbers happen to be the same
		next.at("", errExist, mkdirOp("d"))

		r.colony.CutQuorum(true)
		call := c.encode(0, &v4.NfsArgop4_OP_PUTROOTFH{}, removeOp("d"))
		for _, over := range []*testClient{c, again} {
			writeRecord(over.conn, call)
			time.Sleep(time.Second)
		}
		r.colony.CutQuorum(false)
		is(r, "a retry of a call that runs", string(<-again.replies), string(<-c.replies))
		time.Sleep(2 * expiry)
		r.s.mu.Lock()
		is(r, "addresses with replies", len(r.s.kept), 0)
		r.s.mu.Unlock()
	})
}

func TestV40ReclaimsItsLocks(t *testing.T) {
	mac := func(count byte) string { // which counts its identities
		return string([]byte{count, 0, 0, 0, 1, 2, 3, 4, 5, 6, 16, 2}) + "server:/\x00/mnt\x00"
	}
	for _, names := range [][2]string{{"Linux", "Linux"}, {mac(0), mac(1)}} {
		run(t, func(r *rig, _ *testClient) {
			before := r.mount40(names[0], 1)
			_, lock := before.createLocked40()
			r.s.Leave()
			r.crash()
			r.start(Options{Node: 1})
			is(r, "locked", r.locked(0), true)
			c := r.dial40("127.0.0.2:701")
			c.at("f", errStaleStateID, writeOp(lock, 0, nil))
			c.do(errStaleClientID, before.renewOp())
			other := r.mount("b")
			other.at("f", errGrace, openOp(shareBoth, 0), lockOp(currentID, 10, false))
			c = r.mount40(names[1], 1)
			c.reclaim40(0)
			c.at("f", 0, c.mine(openOp(shareRead, 0))) // ends the grace period
			other.at("f", 0, openOp(shareBoth, 0), lockOp(currentID, 10, false))
			other.at("f", errDenied, openOp(shareBoth, 0), lockOp(currentID, 0, false))
		})
	}
}

func TestV40LocksEnd(t *testing.T) {
	for name, end := range map[string]func(*rig, *testClient){
		"silence": func(r *rig, c *testClient) { time.Sleep(2 * leaseTime) },
		"reboot":  func(r *rig, c *testClient) { r.mount40("a", 2) },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(r *rig, _ *testClient) {
				c := r.mount40("a", 1)
				_, lock := c.createLocked40()
				for range 3 {
					time.Sleep(leaseTime)
					c.do(0, c.renewOp())
				}
				end(r, c)
				is(r, "locked", r.locked(0), false)
				c.at("f", errStaleStateID, writeOp(lock, 0, nil))
				r.mount40("a", 1).reclaim40(errNoGrace)
			})
		})
	}
}

// REMOVE names no client, and must end with its locks all the same.
func TestV40CallInFlightEndsWithTheLocks(t *testing.T) {
	run(t, func(r *rig, _ *testClient) {
		v, s := r.colony.OpenLeased(r, nil)
		r.start(Options{Node: 2, Volume: v})
		c := r.mount40("b", 1)
		c.createLocked40()
		r.put("journal", "new", 0o644)
		die := func(_ meta.Op, do func()) {
			s.Around.Store(nil)
			r.crash()
			time.AfterFunc(time.Second, func() { r.ok(v.Reset(r.Context(), r.colony.NewLeased(r, nil))) })
			do()
		}
		s.Around.Store(&die)
		c.at("", errIO, removeOp("journal"))
		c.do(errStaleClientID, c.renewOp())
		is(r, "the journal", string(vfstest.ReadFile(r.T, r.fs, "journal")), "new")
	})
}

// libnfs never renews its lease, uses one name twice, and leaves without a word.
func TestV40PlayerMayPause(t *testing.T) {
	run(t, func(r *rig, _ *testClient) {
		r.put("f", "x", 0o444)
		c := r.mount40("player", 1)
		open := last[stateID](c.at("f", 0, c.mine(openOp(shareRead, 0))))
		r.mount40("player", 2)
		for i := range 2 * minMemory / memoryPerClient {
			r.mount40(fmt.Sprint(i), 1).conn.Close()
			synctest.Wait()
		}
		time.Sleep(2 * idleDeadline)
		c.at("f", 0, readOp(open))
		c.conn.Close()
		time.Sleep(2 * expiry)
		is(r, "open files", r.s.v.Stats().OpenFiles, 0)
	})
}

func TestOwnersByName(t *testing.T) {
	set := func(attr int, name string) op {
		var e encoder
		e.string(name)
		words := make([]uint32, len(e.b)/4)
		binary.Decode(e.b, binary.BigEndian, words)
		return setAttrOp(attr, words...)
	}
	run(t, func(r *rig, c *testClient) {
		r.put("f", "x", 0o644)
		for _, want := range []struct {
			user, group string
			uid, gid    uint32
		}{
			{"501", "20", 501, 20}, {"root", "wheel", 0, 0}, {"nobody", "staff@example.org", nobody, 20}, {"root@example.org", "root", 0, 0},
		} {
			c.at("f", 0, set(v4.FATTR4_OWNER, want.user), set(v4.FATTR4_OWNER_GROUP, want.group))
			a := r.stat("f")
			is(r, want.user+":"+want.group, [2]uint32{a.UID, a.GID}, [2]uint32{want.uid, want.gid})
		}
		for _, name := range []string{"", "@x", "no such user", "-1", "4294967295"} {
			c.at("f", errBadOwner, set(v4.FATTR4_OWNER, name))
		}
	})
}
