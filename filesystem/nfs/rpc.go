package nfs

import (
	"github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"
	"github.com/buildbarn/go-xdr/pkg/protocols/rpcv2"
)

const (
	rpcVersion  = 2
	rpcCall     = uint32(rpcv2.CALL)
	rpcReply    = uint32(rpcv2.REPLY)
	rpcAccepted = uint32(rpcv2.MSG_ACCEPTED)
	rpcDenied   = uint32(rpcv2.MSG_DENIED)
	rpcSuccess  = uint32(rpcv2.SUCCESS)

	authNone = uint32(rpcv2.AUTH_NONE)
	authSys  = uint32(rpcv2.AUTH_SYS)
	authTLS  = 7

	nfsVersion   = 4
	procNull     = 0
	procCompound = 1
)

// header begins each call (RFC 5531).
type header struct {
	xid, rpcVersion, program, version, procedure, flavor uint32
	user                                                 user
}

func decodeHeader(d *decoder) (h header, err error) {
	defer catchMalformed(&err)
	h.xid = d.uint32()
	d.upTo(int(rpcCall))
	h.rpcVersion, h.program, h.version, h.procedure, h.flavor = d.uint32(), d.uint32(), d.uint32(), d.uint32(), d.uint32()
	credential := decoder{d.opaque()}
	_, _ = d.uint32(), d.opaque() // the verifier
	h.user = user{uid: nobody, gid: nobody}
	if h.flavor == authSys {
		_, _ = credential.uint32(), credential.opaque() // stamp and host name
		u := &h.user
		u.uid, u.gid, u.groupCount = credential.uint32(), credential.uint32(), credential.upTo(len(u.groups))
		for i := range u.groupCount {
			u.groups[i] = credential.uint32()
		}
	}
	return h, nil
}

// answer runs a call and sends the reply, which it builds in scratch if it fits.
func (c *conn) answer(r request, scratch []byte) {
	// The call outlives its connection: the client asks for the reply again over the next one.
	call := &compound{s: c.s, v: c.s.v, ctx: c.s.ctx, conn: c, request: r, in: decoder{r.data}, out: encoder{scratch}}
	out := &call.out
	h, err := decodeHeader(&call.in)
	out.words(0, h.xid, rpcReply)
	accept := func(result rpcv2.AcceptStat) { out.words(rpcAccepted, authNone, 0, uint32(result)) }
	switch {
	case err != nil:
		accept(rpcv2.GARBAGE_ARGS)
	case h.rpcVersion != rpcVersion:
		out.words(rpcDenied, uint32(rpcv2.RPC_MISMATCH), rpcVersion, rpcVersion)
	case h.flavor != authNone && h.flavor != authSys:
		out.words(rpcDenied, uint32(rpcv2.AUTH_ERROR), uint32(rpcv2.AUTH_BADCRED))
	case h.program != nfsv4.NFS4_PROGRAM_PROGRAM_NUMBER:
		accept(rpcv2.PROG_UNAVAIL)
	case h.version != nfsVersion:
		c.s.mu.Lock()
		c.s.warn("NFS: a client asked for a version other than 4; `honeyant export ls` shows how to mount", "from", c.peer.Addr(), "version", h.version)
		c.s.mu.Unlock()
		accept(rpcv2.PROG_MISMATCH)
		out.words(nfsVersion, nfsVersion)
	case h.procedure == procNull:
		accept(rpcv2.SUCCESS)
	case h.procedure != procCompound:
		accept(rpcv2.PROC_UNAVAIL)
	case call.decodeHead() != nil:
		accept(rpcv2.GARBAGE_ARGS)
	default:
		accept(rpcv2.SUCCESS)
		call.caller = h.user
		call.run()
	}
	call.request.letNextWrite()
	r.buf.free()
	c.send(call.out)
	call.reply.free()
}
