package metaclient

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// ServerOptions configure a server.
type ServerOptions struct {
	// Leader returns this node's Leader. ok is false while the node does not lead or has no
	// metadata.
	Leader func() (l *meta.Leader, ok bool)
	// Hint returns the node that this one believes to lead. May be nil.
	Hint func() (node honeyant.NodeID, ok bool)
	// Watch sees each operation. May be nil.
	Watch Watch
	// Deadline ("meta-serve") bounds the time to serve a call. Default 30 s.
	Deadline time.Duration
	// Level returns the colony's format level as this node knows it. May be nil.
	Level func() wire.Level
	// Map tells which callers are clients. If nil, none is.
	Map func() *honeyant.Map
}

// marshal encodes a reply; l may be nil. A new leader's state can be at a level that its node has
// not heard of yet. The calls were evaluated at that level, so their replies need its fields.
func (o *ServerOptions) marshal(l *meta.Leader, fields func(*wire.Codec)) ([]byte, error) {
	level := wire.First
	if o.Level != nil {
		level = o.Level()
	}
	if l != nil {
		level = max(level, l.Level())
	}
	return level.Encode(fields)
}

// NewServer returns the handler for ProtoMeta. A node that does not lead replies NotLeader, and
// names the leader if it knows it.
func NewServer(o ServerOptions) rpc.Handler {
	if o.Deadline <= 0 {
		o.Deadline = 30 * time.Second
	}
	s := &server{o}
	return s.handle
}

type server struct{ o ServerOptions }

func (s *server) handle(ctx context.Context, peer honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, s.o.Deadline, fmt.Errorf("meta-serve: no outcome within %v", s.o.Deadline))
	defer cancel()
	var grant lease.Grant
	l, leads := s.o.Leader()
	if !leads {
		l = nil
	}
	body, err := s.serve(ctx, l, peer, &grant, m, req)
	a := answer{body: body}
	if err != nil {
		a = failure(err, s.o.Hint)
	}
	a.grant = grant
	return s.o.marshal(l, a.fields)
}

func (s *server) serve(ctx context.Context, l *meta.Leader, peer honeyant.NodeID, grant *lease.Grant, m rpc.Method, req []byte) ([]byte, error) {
	if l == nil {
		return nil, honeyant.E("remote.Serve", honeyant.NotLeader, "", nil)
	}
	if s.limited(peer) {
		var err error
		if req, err = confineRequest(l, peer, m, req); err != nil {
			return nil, err
		}
	}
	switch m {
	case methodDo:
		return s.do(ctx, l, peer, grant, req)
	case methodRenew:
		var q renewRequest
		if err := wire.Receive(req, q.fields); err != nil {
			return nil, err
		}
		r, err := l.RenewSlowly(ctx, q.session, q.epoch, q.want, q.takes)
		if err != nil {
			return nil, err
		}
		return s.o.marshal(l, func(c *wire.Codec) { renewalFields(c, &r) })
	case methodRecalls:
		var q recallsRequest
		if err := wire.Receive(req, q.fields); err != nil {
			return nil, err
		}
		r, err := l.AnswerRecalls(ctx, q.session, q.term, q.ack, q.hold)
		if err != nil {
			return nil, err
		}
		return s.o.marshal(l, func(c *wire.Codec) { recallFields(c, &r) })
	case methodReassert:
		var r reassertRequest
		if err := wire.Receive(req, r.fields); err != nil {
			return nil, err
		}
		return nil, l.Reassert(r.session, r.as, r.open, r.last)
	case methodRelease:
		var r releaseRequest
		if err := wire.Receive(req, r.fields); err != nil {
			return nil, err
		}
		return nil, l.ReleaseOpens(r.session, r.files)
	case methodReturn:
		var r returnRequest
		if err := wire.Receive(req, r.fields); err != nil {
			return nil, err
		}
		var err error
		*grant, err = l.Downgrade(ctx, r.session, r.Returned)
		return nil, err
	case methodReclaim:
		var r reclaimRequest
		if err := wire.Receive(req, r.fields); err != nil {
			return nil, err
		}
		lost, err := l.Reclaim(ctx, r.session, lease.Claim{Epoch: r.epoch, Stamp: r.stamp, Files: r.files, Last: r.last})
		if err != nil {
			return nil, err
		}
		return s.o.marshal(l, func(c *wire.Codec) { wire.Slice(c, &lost, maxOpens, openFile) })
	}
	return nil, honeyant.E("remote.Serve", honeyant.Unsupported, fmt.Sprintf("method %d", m), nil)
}

func (s *server) do(ctx context.Context, l *meta.Leader, peer honeyant.NodeID, grant *lease.Grant, req []byte) ([]byte, error) {
	var r doRequest
	if err := wire.Receive(req, r.fields); err != nil {
		return nil, err
	}
	op, err := meta.DecodeOp(r.op)
	if err == nil && s.limited(peer) {
		err = confineOp(l, peer, r.call.Session, op)
	}
	if err != nil {
		return nil, err
	}
	switch op := op.(type) {
	case *meta.OpenSession:
		if peer != 0 {
			op.Node = peer
		}
	case *meta.AddToken:
		op.Token.Maker = peer
	case *meta.GetSetting:
		if strings.HasPrefix(op.Name, meta.SettingSecret) {
			return nil, honeyant.E("remote.Serve", honeyant.NotPermitted, op.Name, fmt.Errorf("secret settings never leave the leader"))
		}
	case *meta.PutSetting:
		if strings.HasPrefix(op.Name, meta.SettingSecret) {
			return nil, honeyant.E("remote.Serve", honeyant.NotPermitted, op.Name, fmt.Errorf("secret settings never leave the leader"))
		}
	case *meta.Reap, *meta.Retag, *meta.CloneEntries, *meta.Follow, *meta.Bootstrap, *meta.RaiseIncarnation, *meta.SkipNumbers,
		*meta.Repack, *meta.Recount, *meta.EnableTrash, *meta.ShowTrash, *meta.PurgeTrash, *meta.Undelete, *meta.Carry,
		*meta.IndexTrash, *meta.SweepTrash, *meta.MarkRestore,
		*meta.OpenView, *meta.AddMembers, *meta.PublishView, *meta.DropView, *meta.SweepViews, *meta.ReplayLog,
		*meta.FindFragments, *meta.MergeExtents, *meta.MeasureChunks, *meta.IndexExtents, *meta.UnmarkWindows:
		return nil, honeyant.E("remote.Serve", honeyant.NotPermitted, op.Code().String(), fmt.Errorf("the leader does it by itself"))
	}
	r.call.Op = op
	reply, g, err := s.o.Watch.run(ctx, l, peer, r.call)
	*grant = g
	if err != nil {
		return nil, err
	}
	return s.o.marshal(l, reply.Fields)
}
