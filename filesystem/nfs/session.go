package nfs

import (
	"bytes"
	"crypto/rand"
	"time"

	"github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/internal/syncx"
)

const (
	maxSlots  = 32      // calls of a session in flight
	maxCached = 3 << 10 // bytes of a reply that is kept for a retry
	minReply  = 1 << 10 // bytes of a reply that a client must accept
)

type sessionID = [nfsv4.NFS4_SESSIONID_SIZE]byte

// session makes each call of a client happen once, however often it is sent. Server.mu guards it.
type session struct {
	id     sessionID
	client *client
	limits nfsv4.ChannelAttrs4
	slots  []slot
	back   backchannel
}

type slot struct {
	seq      uint32
	used     bool
	busy     bool
	uid, ops uint32 // of the last call, to recognize a retry that is none
	reply    []byte // empty: too large to keep
}

func (c *compound) createSession() error {
	var args nfsv4.CreateSession4args
	c.in.value(&args)
	s := c.s
	if !s.dropEarlierBoots(func() *client { return s.clients[args.CsaClientid] }) {
		return errDelay
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	cl, fore, back := s.clients[args.CsaClientid], args.CsaForeChanAttrs, args.CsaBackChanAttrs
	switch {
	case cl == nil || cl.v40:
		return errStaleClientID
	case cl.confirmed && args.CsaSequence == cl.createSeq:
		return c.out.value(cl.createReply)
	case args.CsaSequence != cl.createSeq+1:
		return errSeqMisordered
	case fore.CaMaxrequests == 0 || fore.CaMaxresponsesize < minReply:
		return errTooSmall
	case s.full("sessions", len(s.sessions), memoryPerClient):
		return errNoSpc
	}
	se := &session{client: cl, back: backchannel{minor: c.minor, turn: syncx.New(1)}, limits: nfsv4.ChannelAttrs4{
		CaMaxrequestsize: min(fore.CaMaxrequestsize, maxRecord), CaMaxresponsesize: min(fore.CaMaxresponsesize, maxRecord-4),
		CaMaxresponsesizeCached: min(fore.CaMaxresponsesizeCached, maxCached),
		CaMaxoperations:         min(fore.CaMaxoperations, maxOps), CaMaxrequests: min(fore.CaMaxrequests, maxSlots),
	}}
	rand.Read(se.id[:])
	se.slots = make([]slot, se.limits.CaMaxrequests)
	se.back.configure(args.CsaCbProgram, args.CsaSecParms)
	flags := args.CsaFlags & nfsv4.CREATE_SESSION4_FLAG_CONN_BACK_CHAN
	if flags != 0 {
		se.back.conn = c.conn
	}
	back.CaHeaderpadsize, back.CaRdmaIrd = 0, nil
	s.sessions[se.id] = se
	cl.sessions++
	cl.confirmed, cl.heard, cl.createSeq = true, time.Now(), args.CsaSequence
	cl.createReply = &nfsv4.CreateSession4resok{CsrSessionid: se.id, CsrSequence: args.CsaSequence, CsrFlags: flags, CsrForeChanAttrs: se.limits, CsrBackChanAttrs: back}
	return c.out.value(cl.createReply)
}

func (d *decoder) sessionID() sessionID { return sessionID(d.fixed(len(sessionID{}))) }

func (c *compound) destroySession() error {
	id := c.in.sessionID()
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	se := c.s.sessions[id]
	if se == nil {
		return errBadSession
	}
	delete(c.s.sessions, id)
	se.client.sessions--
	return nil
}

func (c *compound) bindConn() error {
	var args nfsv4.BindConnToSession4args
	c.in.value(&args)
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	se := c.s.sessions[args.BctsaSessid]
	if se == nil {
		return errBadSession
	}
	direction := nfsv4.CDFS4_BOTH
	switch args.BctsaDir {
	case nfsv4.CDFC4_FORE:
		direction = nfsv4.CDFS4_FORE
	case nfsv4.CDFC4_BACK:
		direction = nfsv4.CDFS4_BACK
	}
	if direction != nfsv4.CDFS4_FORE {
		se.back.conn = c.conn
	}
	return c.out.value(&nfsv4.BindConnToSession4resok{BctsrSessid: se.id, BctsrDir: direction})
}

func (c *compound) sequence() error {
	id, seq, index, _, cache := c.in.sessionID(), c.in.uint32(), c.in.uint32(), c.in.uint32(), c.in.bool()
	s := c.s
	ofSession := func() *client {
		if se := s.sessions[id]; se != nil {
			return se.client
		}
		return nil
	}
	if cl := s.lostLocks(ofSession); cl != nil && !s.dropClient(cl) {
		return errDelay
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	se := s.sessions[id]
	switch {
	case se == nil:
		return errBadSession
	case index >= uint32(len(se.slots)):
		return errBadSlot
	case c.ops > se.limits.CaMaxoperations:
		return errTooManyOps
	}
	cl, sl := se.client, &se.slots[index]
	cl.heard, cl.conn = time.Now(), c.conn
	switch retry := sl.used && seq == sl.seq; {
	case sl.busy:
		return errDelay
	case retry && (sl.uid != c.caller.uid || sl.ops != c.ops):
		return errSeqFalseRetry
	case retry && len(sl.reply) > 0:
		c.replay = bytes.Clone(sl.reply)
		return nil
	case retry:
		c.uncached = true
	case seq != sl.seq+1:
		return errSeqMisordered
	default:
		sl.seq, sl.used, sl.busy, sl.uid, sl.ops = seq, true, true, c.caller.uid, c.ops
		cl.calls++
		c.client, c.session, c.slot = cl, se, sl
		if cl.lockSession != 0 { // which may end while the operations wait
			c.ctx = vfs.UnderSession(c.ctx, cl.lockSession)
		}
	}
	c.limit = 4 + int(se.limits.CaMaxresponsesize) // the record mark does not count
	if cache {
		c.limit, c.tooBig = 4+int(se.limits.CaMaxresponsesizeCached), errRepTooBigToCache
	}
	var flags uint32
	if se.back.conn != nil && se.back.conn.ctx.Err() != nil {
		flags |= nfsv4.SEQ4_STATUS_CB_PATH_DOWN_SESSION
	}
	if cl.revoked > 0 {
		flags |= nfsv4.SEQ4_STATUS_RECALLABLE_STATE_REVOKED
	}
	highest := uint32(len(se.slots) - 1)
	c.out.fixed(id[:])
	c.out.words(seq, index, highest, highest, flags)
	return nil
}

// lostLocks returns the client that find returns, if its locks have left this node because that was
// cut off. Such a client must start over, and reclaim what the leader has kept. find is called with
// s.mu held.
func (s *Server) lostLocks(find func() *client) *client {
	now := s.v.Session()
	s.mu.Lock()
	defer s.mu.Unlock()
	if cl := find(); cl != nil && cl.lockSession != 0 && cl.lockSession != now {
		s.warn("NFS: clients must reclaim their locks, because this node was cut off or too slow", "client", cl.conn.peer.Addr())
		cl.recorded = 0 // so that its record stays
		return cl
	}
	return nil
}

// releaseSlot keeps the result for a retry.
func (c *compound) releaseSlot(result []byte) {
	if c.slot == nil {
		return
	}
	if len(result) > maxCached {
		result = nil
	}
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	c.slot.busy, c.slot.reply = false, append(c.slot.reply[:0], result...)
	c.client.calls--
	c.client.heard = time.Now()
}
