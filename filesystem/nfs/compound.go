package nfs

import (
	"context"
	"time"

	"github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant/filesystem/vfs"
)

const (
	maxOps       = 32          // of one compound
	growDeadline = time.Second // for a second, larger buffer for a reply
)

// compound is one COMPOUND call while it runs.
type compound struct {
	s       *Server
	v       *vfs.Volume
	ctx     context.Context
	conn    *conn
	caller  user // as the client says; see userOf
	request request
	in      decoder
	out     encoder
	reply   *buffer // behind out, once reserve was called

	tag        []byte
	minor, ops uint32

	body []byte     // the operations
	kept *keptReply // see once

	// Set by SEQUENCE. NFS 4.0 has no session and no slot.
	client   *client
	session  *session
	slot     *slot
	replay   []byte // the whole result, if the call is a retry
	uncached bool   // it is a retry whose result was not kept
	limit    int    // of the reply's size
	tooBig   status // what it is to exceed that

	cur, saved     object
	curID, savedID stateID
}

// What an operation needs before it runs.
const (
	needsFH      = 1 << iota // a current file handle
	needsSaved               // a saved one
	modifies                 // a current file handle that is not read-only
	standalone               // no SEQUENCE before it, if it is the only one
	changesState             // it must not run twice, as those that modify
	only40                   // NFS 4.0
)

// Operations of RFC 8276.
const (
	opGetXattr nfsv4.NfsOpnum4 = 72 + iota
	opSetXattr
	opListXattrs
	opRemoveXattr
)

var operations = [...]struct {
	run   func(*compound) error
	needs int
}{
	nfsv4.OP_ACCESS:               {(*compound).access, needsFH},
	nfsv4.OP_ALLOCATE:             {(*compound).allocate, modifies},
	nfsv4.OP_BACKCHANNEL_CTL:      {(*compound).backchannelCtl, 0},
	nfsv4.OP_BIND_CONN_TO_SESSION: {(*compound).bindConn, standalone},
	nfsv4.OP_CLONE:                {(*compound).clone, modifies | needsSaved},
	nfsv4.OP_CLOSE:                {(*compound).close, needsFH | changesState},
	nfsv4.OP_COMMIT:               {(*compound).commit, needsFH},
	nfsv4.OP_COPY:                 {(*compound).copy, modifies | needsSaved},
	nfsv4.OP_CREATE:               {(*compound).create, modifies},
	nfsv4.OP_CREATE_SESSION:       {(*compound).createSession, standalone},
	nfsv4.OP_DEALLOCATE:           {(*compound).deallocate, modifies},
	nfsv4.OP_DELEGRETURN:          {(*compound).delegReturn, needsFH},
	nfsv4.OP_DESTROY_CLIENTID:     {(*compound).destroyClientID, standalone},
	nfsv4.OP_DESTROY_SESSION:      {(*compound).destroySession, standalone},
	nfsv4.OP_EXCHANGE_ID:          {(*compound).exchangeID, standalone},
	nfsv4.OP_FREE_STATEID:         {(*compound).freeStateID, 0},
	nfsv4.OP_GETATTR:              {(*compound).getAttr, needsFH},
	nfsv4.OP_GETFH:                {(*compound).getFH, needsFH},
	nfsv4.OP_LINK:                 {(*compound).link, modifies | needsSaved},
	nfsv4.OP_LOCK:                 {(*compound).lock, needsFH | changesState},
	nfsv4.OP_LOCKT:                {(*compound).testLock, needsFH},
	nfsv4.OP_LOCKU:                {(*compound).unlock, needsFH | changesState},
	nfsv4.OP_LOOKUP:               {(*compound).lookup, needsFH},
	nfsv4.OP_LOOKUPP:              {(*compound).lookupParent, needsFH},
	nfsv4.OP_NVERIFY:              {(*compound).verifyDifferent, needsFH},
	nfsv4.OP_OPEN:                 {(*compound).open, needsFH | changesState},
	nfsv4.OP_OPEN_DOWNGRADE:       {(*compound).downgrade, needsFH | changesState},
	nfsv4.OP_PUTFH:                {(*compound).putFH, 0},
	nfsv4.OP_PUTPUBFH:             {(*compound).putRootFH, 0},
	nfsv4.OP_PUTROOTFH:            {(*compound).putRootFH, 0},
	nfsv4.OP_READ:                 {(*compound).read, needsFH},
	nfsv4.OP_READDIR:              {(*compound).readDir, needsFH},
	nfsv4.OP_READLINK:             {(*compound).readLink, needsFH},
	nfsv4.OP_RECLAIM_COMPLETE:     {(*compound).reclaimComplete, 0},
	nfsv4.OP_RELEASE_LOCKOWNER:    {(*compound).releaseLockOwner, only40},
	nfsv4.OP_REMOVE:               {(*compound).remove, modifies},
	nfsv4.OP_RENAME:               {(*compound).rename, modifies | needsSaved},
	nfsv4.OP_RENEW:                {(*compound).renew, only40},
	nfsv4.OP_RESTOREFH:            {(*compound).restoreFH, needsSaved},
	nfsv4.OP_SAVEFH:               {(*compound).saveFH, needsFH},
	nfsv4.OP_SECINFO:              {(*compound).secInfo, needsFH},
	nfsv4.OP_SECINFO_NO_NAME:      {(*compound).secInfoNoName, needsFH},
	nfsv4.OP_SEEK:                 {(*compound).seek, needsFH},
	nfsv4.OP_SEQUENCE:             {(*compound).sequence, 0},
	nfsv4.OP_SETATTR:              {(*compound).setAttr, modifies},
	nfsv4.OP_SETCLIENTID:          {(*compound).setClientID, only40},
	nfsv4.OP_SETCLIENTID_CONFIRM:  {(*compound).confirmClientID, only40},
	nfsv4.OP_TEST_STATEID:         {(*compound).testStateID, 0},
	nfsv4.OP_VERIFY:               {(*compound).verifySame, needsFH},
	nfsv4.OP_WRITE:                {(*compound).write, modifies},
	opGetXattr:                    {(*compound).getXattr, needsFH},
	opListXattrs:                  {(*compound).listXattrs, needsFH},
	opRemoveXattr:                 {(*compound).removeXattr, modifies},
	opSetXattr:                    {(*compound).setXattr, modifies},
}

// lastOp is the highest operation of each minor version.
var lastOp = [...]nfsv4.NfsOpnum4{nfsv4.OP_RELEASE_LOCKOWNER, nfsv4.OP_RECLAIM_COMPLETE, opRemoveXattr}

func (c *compound) decodeHead() (err error) {
	defer catchMalformed(&err)
	c.tag, c.minor, c.ops = c.in.fixed(c.in.upTo(nfsv4.NFS4_OPAQUE_LIMIT)), c.in.uint32(), c.in.uint32()
	return nil
}

// run runs the operations until one fails.
func (c *compound) run() {
	start := c.out.blank()
	c.out.opaque(c.tag)
	count := c.out.blank()
	c.body, c.limit, c.tooBig = c.in.b, maxRecord, errRepTooBig
	var result status
	switch {
	case c.minor >= uint32(len(lastOp)):
		result = errMinorVersMismatch
	case c.minor == 0 && c.ops > maxOps40:
		result = errResource
	case c.minor == 0:
		c.tooBig = errResource
		defer c.leave()
	}
	for i := uint32(0); i < c.ops && result == 0; i++ {
		if len(c.in.b) < 4 {
			result = errBadXDR
			break
		}
		result = c.step(nfsv4.NfsOpnum4(c.in.uint32()), i == 0)
		if c.replay != nil {
			c.out.b = append(c.out.b[:start], c.replay...)
			return
		}
		c.out.fill(count, i+1)
	}
	c.out.fill(start, uint32(result))
	c.releaseSlot(c.out.b[start:])
	c.keepReply(c.out.b[start:])
}

// step runs one operation and appends its result.
func (c *compound) step(op nfsv4.NfsOpnum4, first bool) status {
	if op < nfsv4.OP_ACCESS || op > lastOp[c.minor] {
		c.out.words(uint32(nfsv4.OP_ILLEGAL), uint32(errOpIllegal))
		return errOpIllegal
	}
	c.out.uint32(uint32(op))
	at := c.out.blank()
	err := c.perform(op, first)
	result := statusOf(err)
	if len(c.out.b) > c.limit {
		result = c.tooBig
	} else if result == errWrongType && c.minor == 0 {
		result = errInval
	}
	c.out.fill(at, uint32(result))
	if result != 0 && result != errDenied && (result != errClIDInUse || c.minor > 0) { // which say by whom
		c.out.b = c.out.b[:at+4]
		if op == nfsv4.OP_SETATTR {
			c.out.bitmap(bitmap{})
		}
	}
	if result == errIO && c.ctx.Err() == nil {
		c.s.mu.Lock()
		defer c.s.mu.Unlock()
		c.s.warn("NFS: a client got an I/O error", "from", c.conn.peer, "operation", int(op), "inode", uint64(c.cur.ino), "error", err)
	}
	return result
}

func (c *compound) perform(op nfsv4.NfsOpnum4, first bool) (err error) {
	defer catchMalformed(&err)
	o := operations[op]
	switch sequence := op == nfsv4.OP_SEQUENCE; {
	case c.minor == 0:
	case c.uncached:
		return errRetryUncachedRep
	case sequence && !first:
		return errSequencePos
	case first && !sequence && o.needs&standalone == 0:
		return errOpNotInSession
	case first && !sequence && c.ops > 1:
		return errNotOnlyOp
	}
	switch {
	case o.run == nil, o.needs&only40 != 0 && c.minor > 0:
		return errNotSupp
	case o.needs&(needsFH|modifies) != 0 && c.cur.ino == 0, o.needs&needsSaved != 0 && c.saved.ino == 0:
		return errNoFileHandle
	case o.needs&modifies != 0 && c.cur.readOnly():
		return errROFS
	case c.minor > 0:
		return o.run(c)
	}
	if o.needs&(modifies|changesState) != 0 {
		if err := c.once(); err != nil || c.replay != nil {
			return err
		}
	}
	if err := c.identify(op); err != nil {
		return err
	}
	return o.run(c)
}

// room returns how many bytes a result of variable size may have. It leaves some for the fixed
// part, and for a GETATTR behind it.
func (c *compound) room() int { return max(0, c.limit-len(c.out.b)-512) &^ 3 }

// reserve makes sure that n more bytes fit into the reply's buffer.
func (c *compound) reserve(n int) error {
	need := len(c.out.b) + n
	if need > c.limit {
		return c.tooBig
	}
	if need <= cap(c.out.b) {
		return nil
	}
	ctx := c.conn.ctx
	if c.reply != nil { // calls that hold one buffer and want another may wait for each other
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, growDeadline)
		defer cancel()
	}
	buf, err := c.conn.replies.take(ctx, min(need+512, maxRecord))
	if err != nil {
		return errDelay
	}
	c.out.b = append(buf.b[:0], c.out.b...)
	c.reply.free()
	c.reply = buf
	return nil
}

// appendOpaque appends a result that may be large.
func (c *compound) appendOpaque(p []byte) error {
	err := c.reserve(4 + padded(len(p)))
	if err == nil {
		c.out.opaque(p)
	}
	return err
}
