package raft

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	hraft "github.com/hashicorp/raft"
)

// transport is raft's network transport with pipelines that cannot hang. In raft's own, when a
// follower rejects entries, the goroutine that reads replies exits while the sender waits for it
// for ever. Replication to that follower then stops until the leader changes, and raft never shuts
// down (https://github.com/hashicorp/raft/issues/612).
//
// Snapshots use a separate transport with a longer timeout. raft allows time for sending the bytes,
// but not for the follower's disk to install them.
type transport struct {
	*hraft.NetworkTransport
	snapshots *hraft.NetworkTransport
	life      context.Context
	timeout   time.Duration
	// redundant reports whether a message need not be sent, because its receiver rests.
	redundant func(hraft.ServerID, *hraft.AppendEntriesRequest) bool
	last      func() (index, term uint64) // of this node's log
	term      func() uint64               // this node's newest
	aside     atomic.Uint64               // the term in which this node has stepped aside
}

const (
	installWait  = time.Minute // minimum timeout for one snapshot
	installScale = 5 << 19     // raft allows one installWait per this many bytes

	maxAppend = 16                     // entries in one message
	maxPooled = 3                      // idle connections to each member
	staleWait = 500 * time.Millisecond // a connection to a member that has restarted fails within it
)

func newTransport(life context.Context, layer *streamLayer, timeout time.Duration, log hclog.Logger) *transport {
	t := &transport{life: life, timeout: timeout}
	t.NetworkTransport = hraft.NewNetworkTransportWithConfig(&hraft.NetworkTransportConfig{Stream: layer, MaxPool: maxPooled, Timeout: timeout, Logger: log})
	t.snapshots = hraft.NewNetworkTransportWithConfig(&hraft.NetworkTransportConfig{
		Stream: &dialer{StreamLayer: layer, life: life, timeout: timeout, closed: make(chan struct{})}, Timeout: installWait, Logger: log,
	})
	t.snapshots.TimeoutScale = installScale
	return t
}

// AppendEntries implements raft.Transport. It answers heartbeats on behalf of resting members.
func (t *transport) AppendEntries(id hraft.ServerID, target hraft.ServerAddress, args *hraft.AppendEntriesRequest, resp *hraft.AppendEntriesResponse) error {
	if err := t.checkTerm(args.Term); err != nil {
		return err
	}
	if heartbeat := args.PrevLogEntry == 0 && args.LeaderCommitIndex == 0; heartbeat && t.redundant(id, args) {
		*resp = hraft.AppendEntriesResponse{Term: args.Term, Success: true}
		return nil
	}
	if hasStandIn(args) {
		return errTrimmed
	}
	limitCommit(args)
	return t.NetworkTransport.AppendEntries(id, target, args, resp)
}

var errFormerTerm = errors.New("the message is from a term that this node has left")

// checkTerm refuses a message of a term that this node no longer leads (C19). raft's sender
// outlives its term, and reads the log entry by entry. If the next leader replaces entries
// meanwhile, the message joins two logs, and a member that is still in the old term would store it.
// No public issue of the library is known for this.
func (t *transport) checkTerm(term uint64) error {
	switch {
	case term == t.aside.Load():
		return errAside
	case term < t.term():
		return errFormerTerm
	}
	return nil
}

var errTrimmed = errors.New("the log was trimmed while the message was read from it")

// hasStandIn reports whether a message has a fake entry in place of a command (C16). raft's next
// attempt misses the entry before that one, and sends the snapshot.
func hasStandIn(args *hraft.AppendEntriesRequest) bool {
	return slices.ContainsFunc(args.Entries, func(e *hraft.Log) bool { return e.Type == standIn })
}

// limitCommit lets a message commit nothing beyond its own end (C16). raft's follower commits as
// far as its log reaches, but only up to the message's end is that log known to be the leader's.
// Later entries may be a former leader's, which never committed. No public issue of the library
// is known for this.
func limitCommit(args *hraft.AppendEntriesRequest) {
	end := args.PrevLogEntry + uint64(len(args.Entries))
	args.LeaderCommitIndex = min(args.LeaderCommitIndex, end)
}

// RequestVote implements raft.Transport.
func (t *transport) RequestVote(id hraft.ServerID, target hraft.ServerAddress, args *hraft.RequestVoteRequest, resp *hraft.RequestVoteResponse) error {
	return pastStale(func() error { return t.NetworkTransport.RequestVote(id, target, args, resp) })
}

// RequestPreVote implements raft.WithPreVote.
func (t *transport) RequestPreVote(id hraft.ServerID, target hraft.ServerAddress, args *hraft.RequestPreVoteRequest, resp *hraft.RequestPreVoteResponse) error {
	return pastStale(func() error { return t.NetworkTransport.RequestPreVote(id, target, args, resp) })
}

// pastStale repeats a request until it has a new connection. A follower never uses its idle
// connections, so they may lead to a member that has restarted since. raft asks once in each
// election, and would lose one for each of them.
func pastStale(request func() error) error {
	began := time.Now()
	err := request()
	for left := maxPooled; err != nil && left > 0 && time.Since(began) < staleWait; left-- {
		err = request()
	}
	return err
}

// InstallSnapshot implements raft.Transport.
func (t *transport) InstallSnapshot(id hraft.ServerID, target hraft.ServerAddress, args *hraft.InstallSnapshotRequest, resp *hraft.InstallSnapshotResponse, data io.Reader) error {
	return t.snapshots.InstallSnapshot(id, target, args, resp, data)
}

// Close implements raft.WithClose.
func (t *transport) Close() error {
	return errors.Join(t.snapshots.Close(), t.NetworkTransport.Close())
}

// dialer is a stream layer that accepts nothing.
type dialer struct {
	hraft.StreamLayer
	life    context.Context
	timeout time.Duration
	closed  chan struct{}
}

// Dial implements raft.StreamLayer. The connection ends with the node, because raft's shutdown
// would wait for the snapshot to be installed.
func (d *dialer) Dial(address hraft.ServerAddress, _ time.Duration) (net.Conn, error) {
	c, err := d.StreamLayer.Dial(address, d.timeout)
	if err != nil {
		return nil, err
	}
	return snapshotConn{c, context.AfterFunc(d.life, func() { _ = c.Close() })}, nil
}

type snapshotConn struct {
	net.Conn
	forget func() bool
}

// Close implements net.Conn.
func (c snapshotConn) Close() error {
	c.forget()
	return c.Conn.Close()
}

// Accept implements net.Listener.
func (d *dialer) Accept() (net.Conn, error) {
	<-d.closed
	return nil, net.ErrClosed
}

// Close implements net.Listener; the transport calls it once.
func (d *dialer) Close() error {
	close(d.closed)
	return nil
}

// AppendEntriesPipeline implements raft.Transport.
func (t *transport) AppendEntriesPipeline(id hraft.ServerID, target hraft.ServerAddress) (hraft.AppendPipeline, error) {
	p, err := t.NetworkTransport.AppendEntriesPipeline(id, target)
	if err != nil {
		return nil, err
	}
	w := &pipeline{AppendPipeline: p, t: t, to: id}
	w.forget = context.AfterFunc(t.life, w.abort)
	return w, nil
}

// errBacklog ends a pipeline. raft sends one message on it for each new entry, or once in
// Timings.Commit. If commits wait for that follower, no new entries come, and a backlog would stop
// the colony for minutes. Without a pipeline, raft sends until the follower has all.
var errBacklog = errors.New("the follower is too far behind for a pipeline")

type pipeline struct {
	hraft.AppendPipeline
	t      *transport
	to     hraft.ServerID
	forget func() bool
}

// AppendEntries implements raft.AppendPipeline. If it blocks longer than the network timeout, it
// closes the pipeline, and raft falls back to single calls.
func (p *pipeline) AppendEntries(args *hraft.AppendEntriesRequest, resp *hraft.AppendEntriesResponse) (hraft.AppendFuture, error) {
	if err := p.t.checkTerm(args.Term); err != nil {
		return nil, err
	}
	if p.t.redundant(p.to, args) {
		return nil, nil // raft takes the futures from Consumer
	}
	if last, _ := p.t.last(); last > args.PrevLogEntry+2*maxAppend {
		return nil, errBacklog
	}
	if hasStandIn(args) {
		return nil, errTrimmed
	}
	limitCommit(args)
	t := time.AfterFunc(p.t.timeout, p.abort)
	defer t.Stop()
	return p.AppendPipeline.AppendEntries(args, resp)
}

func (p *pipeline) abort() { _ = p.AppendPipeline.Close() }

// Close implements raft.AppendPipeline.
func (p *pipeline) Close() error {
	p.forget()
	return p.AppendPipeline.Close()
}
