package nfs

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
)

const (
	maxDelegations = 1024
	// recallDeadline is how long a change waits for a client to stop using a delegation.
	recallDeadline = time.Second
	// leaseCheck is half of the time between the end of a lease here and at the leader.
	leaseCheck = 250 * time.Millisecond
	// contentionTime is how long a file is not delegated after a recall.
	contentionTime = 30 * time.Second
)

// delegation lets a client open and read a file without asking. It passes the volume's lease on.
type delegation struct {
	attr     honeyant.Attr
	recalled time.Time     // zero: not yet
	unused   chan struct{} // closed when the client has begun to return it
	stopUse  func()        // closes unused
	returned chan struct{}
	revoked  bool
}

// delegate appends a read delegation for the current file, and reports whether it granted one.
//
// A client grants read locks on a delegated file by itself, and a lock on a mount recalls no lease.
// So by default only files without write permission are delegated, which nobody locks for writing.
func (c *compound) delegate(f *openFile) bool {
	s := c.s
	a, settled := f.Settled()
	if !settled || meta.IsLinked(a.Ino) || c.cur.export.ShareModes || a.Mode&0o222 != 0 && !a.Ino.InSnapshot() && !c.cur.export.DelegateAll {
		return false
	}
	d := &delegation{attr: a, unused: make(chan struct{}), returned: make(chan struct{})}
	d.stopUse = sync.OnceFunc(func() { close(d.unused) })
	st := &state{kind: delegationState, access: shareRead, delegation: d}
	if !c.addDelegation(st, f) {
		return false
	}
	if s.v.AttrLease(&a) == 0 { // checked last, so that no invalidation is missed
		_ = c.end(st.id, delegationState) // it may be gone with its client
		return false
	}
	c.out.uint32(uint32(nfsv4.OPEN_DELEGATE_READ))
	c.out.stateID(st.id)
	c.out.bool(false)             // not recalled
	c.out.ace(ace{who: everyone}) // allows nothing: each user needs ACCESS
	return true
}

func (c *compound) addDelegation(st *state, f *openFile) bool {
	s := c.s
	s.mu.Lock()
	defer s.mu.Unlock()
	inTheWay := func(other *state) bool {
		return other.access&shareWrite != 0 || other.deny != 0 || other.kind == delegationState && other.client == c.client
	}
	if !c.session.back.up() || c.client.revoked > 0 || len(s.delegations) >= maxDelegations || time.Since(s.contended[uint8(c.cur.ino)]) < contentionTime ||
		slices.ContainsFunc(s.files[c.cur.ino], inTheWay) || c.attach(st, f) != nil {
		return false
	}
	st.id.Seqid = 1
	s.delegations[st] = struct{}{}
	s.delegated.Add(1)
	if !s.watching {
		s.watching = true
		s.start(s.watchLeases)
	}
	return true
}

// endDelegation is called by detach.
func (s *Server) endDelegation(st *state) {
	delete(s.delegations, st)
	s.delegated.Add(-1)
	st.stopUse()
	close(st.returned)
}

func (c *compound) delegReturn() error { return c.end(c.in.stateID(), delegationState) }

// recall asks for the delegations of these inodes (nil: of all) and returns them.
func (s *Server) recall(inos []honeyant.Ino) (list []*state) {
	if s.delegated.Load() == 0 {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if inos == nil {
		list = slices.Collect(maps.Keys(s.delegations))
	}
	for _, ino := range inos {
		for _, st := range s.files[ino] {
			if st.kind == delegationState {
				list = append(list, st)
			}
		}
	}
	for _, st := range list {
		if st.recalled.IsZero() {
			st.recalled, s.contended[uint8(st.ino)] = time.Now(), time.Now()
			s.start(func() { s.sendRecall(st) })
		}
	}
	return list
}

// sendRecall asks until the client agrees: the recall may overtake the grant. It revokes a
// delegation that is not returned within the lease time.
func (s *Server) sendRecall(st *state) {
	var op encoder
	op.uint32(uint32(nfsv4.OP_CB_RECALL))
	op.stateID(st.id)
	op.bool(false) // no truncation
	s.encodeHandle(&op, st.root, st.ino)
	overdue := time.After(leaseTime)
	for pause := 10 * time.Millisecond; ; pause = wait.Next(pause, 0, leaseTime) {
		var again <-chan time.Time
		if s.callBack(st.client, op.b) != nil {
			again = time.After(pause)
		}
		select {
		case <-again:
			continue
		case <-overdue:
			s.revoke(st)
		case <-st.returned:
		case <-s.ctx.Done():
		}
		return
	}
}

func (s *Server) revoke(st *state) {
	s.mu.Lock()
	gone := s.detach(st)
	if gone != nil { // the ID stays until the client frees it
		st.revoked, st.client.states[st.id.Other] = true, st
		st.client.revoked++
	}
	s.mu.Unlock()
	s.release(gone)
}

// invalidated holds up the end of a lease until clients have stopped using their delegations. It
// cannot wait for their return: the opens and locks that a client sends first wait for the change.
func (s *Server) invalidated(_ context.Context, inos []honeyant.Ino, _ metacache.Cause) {
	for _, st := range s.recall(inos) {
		if !st.await(st.unused) {
			st.stopUse()
		}
	}
}

// await reports whether done was closed within recallDeadline of the recall.
func (d *delegation) await(done chan struct{}) bool {
	select {
	case <-done:
		return true
	case <-time.After(time.Until(d.recalled.Add(recallDeadline))):
		return false
	}
}

// breakDelegations returns when nobody has a delegation of the file.
func (s *Server) breakDelegations(ino honeyant.Ino) error {
	for _, st := range s.recall([]honeyant.Ino{ino}) {
		if !st.await(st.returned) {
			return errDelay
		}
	}
	return nil
}

// returning notes that the client has stopped using a delegation.
func (c *compound) returning(id stateID) error {
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	st, err := c.client.check(id)
	if err != nil {
		return err
	}
	if st.kind != delegationState {
		return errBadStateID
	}
	st.stopUse()
	return nil
}

// peekReturn looks whether DELEGRETURN is the next operation. Clients send GETATTR before it, which
// would wait for the very change that waits for the delegation.
func (c *compound) peekReturn() {
	if next := c.in; c.session != nil && len(next.b) >= 20 && next.uint32() == uint32(nfsv4.OP_DELEGRETURN) {
		_ = c.returning(next.stateID()) // DELEGRETURN reports the error
	}
}

// watchLeases recalls delegations whose leases have lapsed, as when this node is cut off.
func (s *Server) watchLeases() {
	for wait.For(s.ctx, leaseCheck) == nil {
		s.mu.Lock()
		list := slices.Collect(maps.Keys(s.delegations))
		s.watching = len(list) > 0
		s.mu.Unlock()
		if len(list) == 0 {
			return
		}
		for _, st := range list {
			if s.v.AttrLease(&st.attr) == 0 {
				s.recall([]honeyant.Ino{st.ino})
			}
		}
	}
}
