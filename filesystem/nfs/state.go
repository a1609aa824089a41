package nfs

import (
	"context"
	"encoding/binary"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta/filelock"
)

type (
	stateID  = nfsv4.Stateid4
	stateKey = [nfsv4.NFS4_OTHER_SIZE]byte
)

// The special state IDs of RFC 8881, section 8.2.3.
var (
	anonymousID = stateID{}
	currentID   = stateID{Seqid: 1}
	invalidID   = stateID{Seqid: math.MaxUint32}
	bypassID    = stateID{Seqid: math.MaxUint32, Other: stateKey(slices.Repeat([]byte{0xff}, len(stateKey{})))}
)

func (d *decoder) stateID() stateID {
	return stateID{Seqid: d.uint32(), Other: stateKey(d.fixed(len(stateKey{})))}
}

func (e *encoder) stateID(id stateID) {
	e.uint32(id.Seqid)
	e.fixed(id.Other[:])
}

type stateKind uint8

const (
	openState stateKind = 1 << iota
	lockState
	delegationState
	anyState = openState | lockState | delegationState
)

// state is an open, the locks of one owner under an open, or a delegation. Server.mu guards it.
type state struct {
	id        stateID
	kind      stateKind
	client    *client
	root, ino honeyant.Ino
	owner     uint64
	file      *openFile
	detached  bool
	opener    uint32 // the user whose permission was checked, or several

	access, deny uint32 // share modes
	published    bool   // as share locks

	open      *state        // under which the locks were taken
	ownerName string        // for callbacks
	locks     filelock.List // a copy of what the volume has, with session 0
	locking   sync.Mutex    // held while the volume changes them

	*delegation
}

// several is the opener of a state that more than one user has opened. No user has that number.
const several = math.MaxUint32

// openFile is a File that states and calls in flight share.
type openFile struct {
	*vfs.File
	refs atomic.Int32
}

func newOpenFile(f *vfs.File) *openFile { return (&openFile{File: f}).retain() }

func (f *openFile) retain() *openFile {
	f.refs.Add(1)
	return f
}

func (f *openFile) put() { f.putWithin(context.Background()) }

func (f *openFile) putWithin(ctx context.Context) {
	if f.refs.Add(-1) == 0 {
		_ = f.Release(ctx, 0) // a loss changes the write verifier
	}
}

// owner reads the name of an open owner or lock owner, and returns a number for it that is the same
// on all nodes.
func (c *compound) owner() (number uint64, name []byte) {
	c.in.uint64() // the client is known
	name = c.in.fixed(c.in.upTo(nfsv4.NFS4_OPAQUE_LIMIT))
	return c.s.hash('o', name) ^ c.client.name, name
}

// attach adds a state for the current file. s.mu is held.
func (c *compound) attach(st *state, f *openFile) error {
	s := c.s
	if c.client.dropped {
		return errDelay // its next SEQUENCE tells it
	}
	if s.full("open files", s.states, memoryPerState) {
		return errNoSpc
	}
	st.client, st.root, st.ino, st.file = c.client, c.cur.root(), c.cur.ino, f.retain()
	st.opener = c.userOf(c.cur).uid
	c.client.assignID(st)
	s.files[st.ino] = append(s.files[st.ino], st)
	s.states++
	return nil
}

// assignID gives a state a new ID, which begins with the client's. s.mu is held.
func (cl *client) assignID(st *state) {
	delete(cl.states, st.id.Other)
	binary.BigEndian.PutUint64(st.id.Other[:], cl.id)
	for taken := true; taken; taken = cl.states[st.id.Other] != nil {
		cl.lastID++
		binary.BigEndian.PutUint32(st.id.Other[8:], cl.lastID)
	}
	st.id.Seqid = 0
	cl.states[st.id.Other] = st
}

// detach removes a state and those that depend on it. Pass them to release. s.mu is held.
func (s *Server) detach(st *state) (gone []*state) {
	if st.detached {
		return nil
	}
	s.files[st.ino] = slices.DeleteFunc(s.files[st.ino], func(other *state) bool {
		if other != st && other.open != st {
			return false
		}
		other.detached = true
		delete(st.client.states, other.id.Other)
		gone = append(gone, other)
		return true
	})
	if len(s.files[st.ino]) == 0 {
		delete(s.files, st.ino)
	}
	s.states -= len(gone)
	if st.kind == delegationState {
		s.endDelegation(st)
	}
	return gone
}

// releaseDeadline bounds the wait for the bytes of all files that are released together. The volume
// stores them later too.
const releaseDeadline = 30 * time.Second

// release gives the locks and files of detached states back to the volume.
func (s *Server) release(gone []*state) {
	ctx, cancel := context.WithTimeout(context.Background(), releaseDeadline)
	defer cancel()
	for _, st := range gone {
		if st.kind == lockState {
			s.releaseLocks(st)
		} else if st.published {
			s.trimShares(st.ino, st.owner, st.client.moved.Load())
		}
		st.file.putWithin(ctx)
	}
}

// advance counts a change of the state and appends its new ID to the reply. s.mu is held.
func (c *compound) advance(st *state) {
	st.id.Seqid = max(st.id.Seqid+1, 1)
	c.curID = st.id
	c.out.stateID(st.id)
}

// check returns the client's state with this ID. s.mu is held.
func (cl *client) check(id stateID) (*state, error) {
	st := cl.states[id.Other]
	switch {
	case st == nil:
		return nil, errBadStateID
	case st.kind == delegationState && st.revoked:
		return nil, errDelegRevoked
	case id.Seqid == 0 || id.Seqid == st.id.Seqid:
		return st, nil
	case int32(id.Seqid-st.id.Seqid) < 0:
		return nil, errOldStateID
	}
	return nil, errBadStateID
}

// find returns the state with this ID if it belongs to o and is of one of the kinds. s.mu is held.
func (c *compound) find(id stateID, o object, kinds stateKind) (*state, error) {
	if id == currentID {
		id = c.curID
	}
	st, err := c.client.check(id)
	if err == nil && (st.ino != o.ino || st.root != o.root() || st.kind&kinds == 0) {
		return nil, errBadStateID
	}
	return st, err
}

// end removes a state of the current file.
func (c *compound) end(id stateID, kind stateKind) error {
	var gone []*state
	c.s.mu.Lock()
	st, err := c.find(id, c.cur, kind)
	if err == nil {
		gone = c.s.detach(st)
	}
	c.s.mu.Unlock()
	c.s.release(gone)
	return err
}

func (c *compound) testStateID() error {
	n := c.in.upTo(1024)
	if err := c.reserve(4 + 4*n); err != nil {
		return err
	}
	c.out.uint32(uint32(n))
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	for range n {
		_, err := c.client.check(c.in.stateID())
		c.out.uint32(uint32(statusOf(err)))
	}
	return nil
}

func (c *compound) freeStateID() (err error) {
	id := c.in.stateID()
	if id == currentID {
		id = c.curID
	}
	var gone []*state
	c.s.mu.Lock()
	switch st := c.client.states[id.Other]; {
	case st == nil:
		err = errBadStateID
	case st.kind == lockState && len(st.locks) == 0 && st.locking.TryLock(): // else a lock is on its way
		gone = c.s.detach(st)
		st.locking.Unlock()
	case st.kind == delegationState && st.revoked:
		delete(c.client.states, id.Other)
		c.client.revoked--
	default:
		err = errLocksHeld
	}
	c.s.mu.Unlock()
	c.s.release(gone)
	return err
}
