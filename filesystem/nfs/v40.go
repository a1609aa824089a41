package nfs

import (
	"encoding/binary"
	"time"

	"github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant/filesystem/vfs"
)

// NFS 4.0 (RFC 7530) runs the operations of 4.1 without a session. Each names its client instead,
// by a client ID or by a state ID that begins with one. Retries are recognized by their bytes (see
// keptReply), so the sequence numbers of owners are ignored and no open needs confirming. Callbacks
// would need a connection to the client: there are none, and so no delegations.

// maxOps40 allows for libnfs, which looks a whole path up in one call.
const maxOps40 = 128

// clientAt is how many words of an operation's arguments come before the client ID or state ID.
var clientAt = map[nfsv4.NfsOpnum4]struct {
	words   int
	stateID bool
}{
	nfsv4.OP_OPEN: {3, false}, nfsv4.OP_LOCKT: {5, false}, nfsv4.OP_RENEW: {0, false}, nfsv4.OP_RELEASE_LOCKOWNER: {0, false},
	nfsv4.OP_READ: {0, true}, nfsv4.OP_WRITE: {0, true}, nfsv4.OP_SETATTR: {0, true}, nfsv4.OP_DELEGRETURN: {0, true},
	nfsv4.OP_OPEN_DOWNGRADE: {0, true}, nfsv4.OP_CLOSE: {1, true}, nfsv4.OP_LOCKU: {2, true}, nfsv4.OP_LOCK: {6, true},
}

// identify finds the client of an operation, without consuming its arguments.
func (c *compound) identify(op nfsv4.NfsOpnum4) error {
	at, named := clientAt[op]
	if !named || op == nfsv4.OP_SETATTR && !setsSize(c.in) {
		// Such a call still belongs to the client that last used the connection, and must end
		// with its locks.
		if cl := c.conn.client.Load(); cl != nil && c.client == nil && c.join(cl.id) == errDelay {
			return errDelay
		}
		return nil
	}
	args := c.in
	args.fixed(4 * at.words)
	if !at.stateID {
		return c.join(args.uint64())
	}
	if op == nfsv4.OP_LOCK && args.bool() { // a new owner
		args.uint32()
	}
	id := args.stateID()
	if id.Other == anonymousID.Other || id.Other == bypassID.Other {
		if (id == anonymousID || id == bypassID) && (op == nfsv4.OP_READ || op == nfsv4.OP_WRITE || op == nfsv4.OP_SETATTR) {
			return nil
		}
		return errBadStateID
	}
	if err := c.join(binary.BigEndian.Uint64(id.Other[:])); err != errStaleClientID {
		return err
	}
	return errStaleStateID
}

// setsSize reports whether a SETATTR needs its state ID. libnfs sends any bytes in one that does
// not.
func setsSize(args decoder) bool {
	args.stateID()
	given := args.bitmap()
	return given.has(nfsv4.FATTR4_SIZE)
}

// join makes the call one of this client and renews its lease, as SEQUENCE does.
func (c *compound) join(id uint64) error {
	if c.client != nil && c.client.id == id {
		return nil
	}
	c.leave()
	s := c.s
	if cl := s.lostLocks(func() *client { return s.clients[id] }); cl != nil && !s.dropClient(cl) {
		return errDelay
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	cl := s.clients[id]
	if cl == nil || !cl.v40 || !cl.confirmed {
		return errStaleClientID
	}
	cl.calls++
	c.client, cl.conn = cl, c.conn
	c.conn.client.Store(cl)
	if cl.lockSession != 0 {
		c.ctx = vfs.UnderSession(c.ctx, cl.lockSession)
	}
	return nil
}

func (c *compound) leave() {
	if c.client == nil {
		return
	}
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	c.client.calls--
	c.client.heard = time.Now()
	c.client, c.ctx = nil, c.s.ctx
}

// connected reports whether a client of 4.0 still has its connection. s.mu is held.
func (cl *client) connected() bool { return cl.conn.client.Load() == cl && cl.conn.ctx.Err() == nil }

// lingers reports whether a client stays although it is silent, or another has taken its name.
// libnfs neither renews its lease nor recovers, and all its mounts within a second of one process
// have one name. Such a client holds no locks, so nobody waits for it. s.mu is held.
func (cl *client) lingers() bool { return cl.connected() && cl.recorded == 0 && cl.lockSession == 0 }

func (c *compound) setClientID() error {
	s := c.s
	boot, name := [8]byte(c.in.fixed(8)), s.clientName('z', c.in.fixed(c.in.upTo(nfsv4.NFS4_OPAQUE_LIMIT)))
	_, _, _, _ = c.in.uint32(), c.in.opaque(), c.in.opaque(), c.in.uint32() // where to call it back
	s.mu.Lock()
	defer s.mu.Unlock()
	var cl, earlier *client
	for _, other := range s.clients {
		if other.name == name && other.boot == boot {
			cl = other
		} else if other.name == name && len(other.states) > 0 {
			earlier = other
		}
	}
	if cl == nil {
		var err error
		if cl, err = c.addClient(name, boot, earlier); err == errClIDInUse {
			c.out.words(0, 0) // the address of the other, which is none of its business
		}
		if err != nil {
			return err
		}
		cl.v40 = true
		c.conn.client.Store(cl)
	}
	cl.confirmation = random()
	c.out.uint64(cl.id)
	c.out.uint64(cl.confirmation)
	return nil
}

func (c *compound) confirmClientID() error {
	id, confirmation := c.in.uint64(), c.in.uint64()
	s := c.s
	find := func() *client {
		if cl := s.clients[id]; cl != nil && cl.v40 && cl.confirmation == confirmation {
			return cl
		}
		return nil
	}
	if !s.dropEarlierBoots(find) {
		return errDelay
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	cl := find()
	if cl == nil {
		return errStaleClientID
	}
	cl.confirmed, cl.reclaimed, cl.heard = true, false, time.Now()
	return nil
}

// renew has nothing left to do after identify.
func (c *compound) renew() error {
	c.in.uint64()
	return nil
}

func (c *compound) releaseLockOwner() (err error) {
	owner, _ := c.owner()
	var gone []*state
	c.s.mu.Lock()
	for _, st := range c.client.states {
		switch {
		case st.kind != lockState || st.owner != owner:
		case len(st.locks) == 0 && st.locking.TryLock(): // else a lock is on its way
			gone = append(gone, c.s.detach(st)...)
			st.locking.Unlock()
		default:
			err = errLocksHeld
		}
	}
	c.s.mu.Unlock()
	c.s.release(gone)
	return err
}

// noteRequest stands in for RECLAIM_COMPLETE, which 4.0 lacks. Linux and macOS hold back new opens
// and locks until they have reclaimed the old ones.
func (c *compound) noteRequest(reclaim bool) {
	if c.minor == 0 && !reclaim {
		c.endReclaims()
	}
}
