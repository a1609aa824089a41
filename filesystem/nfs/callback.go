package nfs

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant/internal/syncx"
)

const (
	callbackVersion  = 1
	callbackDeadline = 10 * time.Second
)

var errNoBackchannel = errors.New("the client cannot be called back")

// backchannel carries the server's calls to a client, one at a time.
type backchannel struct {
	conn       *conn
	program    uint32
	minor      uint32
	credential []byte // encoded; nil: the client accepts none that we have

	turn syncx.Turn // guards seq
	seq  uint32
}

func (b *backchannel) configure(program uint32, offers []nfsv4.CallbackSecParms4) {
	b.program, b.credential = program, nil
	for _, offer := range offers {
		var e encoder
		switch o := offer.(type) {
		case *nfsv4.CallbackSecParms4_AUTH_NONE:
			e.words(authNone, 0)
		case *nfsv4.CallbackSecParms4_AUTH_SYS:
			e.words(authSys, uint32(o.CbspSysCred.GetEncodedSizeBytes()))
			_ = e.value(&o.CbspSysCred) // it was decoded, so it is valid
		default:
			continue
		}
		b.credential = e.b
		return
	}
}

// up reports whether the client can be called. Server.mu is held.
func (b *backchannel) up() bool {
	return b.credential != nil && b.conn != nil && b.conn.ctx.Err() == nil
}

func (c *compound) backchannelCtl() error {
	var args nfsv4.BackchannelCtl4args
	c.in.value(&args)
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	c.session.back.configure(args.BcaCbProgram, args.BcaSecParms)
	return nil
}

// beginCallback finds a way to the client and encodes the headers of a call.
func (s *Server) beginCallback(cl *client, xid uint32, e *encoder) (*session, *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, se := range s.sessions {
		if b := &se.back; se.client == cl && b.up() {
			e.words(0, xid, rpcCall, rpcVersion, b.program, callbackVersion, procCompound)
			e.fixed(b.credential)
			e.words(authNone, 0)
			e.words(0, b.minor, 0, 2) // no tag, no identifier, two operations
			return se, b.conn
		}
	}
	return nil, nil
}

// callBack sends one encoded operation to a client and returns its status.
func (s *Server) callBack(cl *client, op []byte) (err error) {
	var e encoder
	xid := uint32(random())
	se, c := s.beginCallback(cl, xid, &e)
	if se == nil {
		return errNoBackchannel
	}
	ctx, cancel := context.WithTimeout(c.ctx, callbackDeadline)
	defer cancel()
	if err := se.back.turn.Take(ctx); err != nil {
		return err
	}
	defer se.back.turn.Give()
	e.uint32(uint32(nfsv4.OP_CB_SEQUENCE))
	if err := e.value(&nfsv4.CbSequence4args{CsaSessionid: se.id, CsaSequenceid: se.back.seq + 1}); err != nil {
		return err
	}
	e.fixed(op)
	replied := make(chan []byte, 1)
	c.pending.Store(xid, replied)
	defer c.pending.Delete(xid)
	c.send(e)
	select {
	case reply := <-replied:
		return se.back.result(decoder{reply[8:]})
	case <-ctx.Done():
		return ctx.Err()
	}
}

// result decodes the reply to a callback. b.turn is held.
func (b *backchannel) result(d decoder) (err error) {
	defer catchMalformed(&err)
	if accepted, _, _, success := d.uint32(), d.uint32(), d.opaque(), d.uint32(); accepted != rpcAccepted || success != rpcSuccess {
		return errNoBackchannel
	}
	result, _, _, _ := status(d.uint32()), d.opaque(), d.uint32(), d.uint32()
	switch status(d.uint32()) { // of CB_SEQUENCE
	case 0, errRetryUncachedRep, errSeqFalseRetry: // the latter two: a call arrived whose reply did not
		b.seq++
	}
	if result != 0 {
		return result
	}
	return nil
}

// deliver passes a reply to the callback that waits for it.
func (c *conn) deliver(record []byte) {
	if replied, ok := c.pending.LoadAndDelete(binary.BigEndian.Uint32(record)); ok {
		replied.(chan []byte) <- bytes.Clone(record[:min(len(record), minReply)])
	}
}
