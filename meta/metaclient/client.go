package metaclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// Options configure a Session or an Admin. Zero values mean the defaults.
type Options struct {
	// Caller sends ProtoMeta calls to other nodes.
	Caller rpc.Caller
	// Control sends a session's renewals and other calls about leases. It needs connections of
	// its own, so that those do not wait behind large operations. The default is Caller.
	Control rpc.Caller
	// Local returns this node's own Leader, which is called directly if ok is true. May be nil.
	Local func() (l *meta.Leader, ok bool)
	// Watch sees the operations that go to Local. May be nil.
	Watch Watch
	// Leader returns the node that this one believes to lead. May be nil.
	Leader func() (node honeyant.NodeID, ok bool)
	// Candidates lists the nodes that may lead, usually the voters. They are tried in turn when the
	// leader is unknown.
	Candidates func() []honeyant.NodeID

	Node     honeyant.NodeID // this node, as the session's owner
	Name     string          // describes the session to people
	Deadline time.Duration   // "meta-call": timeout of a call without a deadline; default 30 s
	Attempt  time.Duration   // "meta-attempt": timeout before trying the next node; default 3 s
	Log      *slog.Logger    // default: nothing is logged
	// Clock is a clock that keeps running during suspend, which Go's does not. Leases expire by
	// both (rule 15). The default is the kernel's CLOCK_BOOTTIME.
	Clock func() time.Duration
	// OnFenced is called once, on a goroutine of its own, when the session turns out to be dead.
	OnFenced func()
	// Level returns the colony's format level as this node knows it. If nil, it is wire.First.
	Level func() wire.Level
	// OnSilent is called for a node that left a call unanswered. It must not block, and may be nil.
	OnSilent func(honeyant.NodeID)
	// OnComeback is called when the leader answers a session that may have been out of touch, with
	// its Silence until then. It must not block, and may be nil.
	OnComeback func(s honeyant.SessionID, after time.Duration)
}

func (o *Options) level() wire.Level {
	if o.Level == nil {
		return wire.First
	}
	return o.Level()
}

func (o *Options) marshal(fields func(*wire.Codec)) []byte { return o.level().Marshal(fields) }

func (o Options) withDefaults() Options {
	if o.Deadline <= 0 {
		o.Deadline = 30 * time.Second
	}
	if o.Attempt <= 0 {
		o.Attempt = 3 * time.Second
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	return o
}

// client finds the leader and sends it calls, with retries. Safe for concurrent use.
type client struct {
	o    Options
	mu   sync.Mutex                    // guards below
	last honeyant.NodeID               // the presumed leader: it answered, or another node named it
	turn int                           // next candidate
	mute map[honeyant.NodeID]time.Time // nodes that timed out, and when
	// also, if set, is another client that is told which node leads and which are silent.
	also *client
}

// forControl returns the client for all calls of a session that are not operations.
func (c *client) forControl() *client {
	control := &client{o: c.o, also: c}
	if c.o.Control != nil {
		control.o.Caller = c.o.Control
	}
	return control
}

const (
	firstPause = 10 * time.Millisecond
	maxPause   = 250 * time.Millisecond
	muteAfter  = 500 * time.Millisecond // a slower failure counts as silence, not as a refusal
)

// An rpcCall is one call to the leader. It is made directly if this node leads, and encoded
// otherwise.
type rpcCall struct {
	method rpc.Method
	direct func(ctx context.Context, l *meta.Leader) error
	encode func() []byte
	decode func(body []byte) error
	grant  *lease.Grant // receives the reply's leases; may be nil
	// prepare, if set, is called before encode. Its error ends the call.
	prepare func() error
	// failed, if set, is called after each attempt whose outcome is unknown.
	failed func()
	// patient marks a call whose reply may take long, so a timeout does not count against the node.
	patient bool
	// urgent marks a call that must reach a new leader within the grace period. Otherwise the
	// session may lose changes.
	urgent bool
	// takes is the least time that such a call has taken recently, if that is known.
	takes time.Duration
}

// withDeadline gives ctx the default deadline if it has none.
func (c *client) withDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return ctx, func() {}
	}
	return context.WithTimeoutCause(ctx, c.o.Deadline, fmt.Errorf("meta-call: no outcome within %v", c.o.Deadline))
}

// ask sends q until it has an outcome or ctx ends. It retries after NotLeader and Unavailable.
func (c *client) ask(ctx context.Context, q *rpcCall) error {
	pause := firstPause
	var last error
	tried := 0
	for {
		err := c.attempt(ctx, q)
		if !errors.Is(err, honeyant.NotLeader) && !errors.Is(err, honeyant.Unavailable) {
			return err
		}
		if q.failed != nil {
			q.failed()
		}
		last = err
		if ctx.Err() != nil {
			return ended(ctx, last)
		}
		// Follow a redirect at once, but pause after every second attempt and after a failure.
		if tried++; tried%2 == 0 || errors.Is(err, honeyant.Unavailable) {
			select {
			case <-ctx.Done():
				return ended(ctx, last)
			case <-time.After(pause):
			}
			pause = wait.Next(pause, firstPause, maxPause)
		}
	}
}

// ended returns the error for a call whose context has ended. The call's outcome is unknown.
func ended(ctx context.Context, last error) error {
	kind := honeyant.Unavailable
	if errors.Is(ctx.Err(), context.Canceled) {
		kind = honeyant.Interrupted
	}
	cause := context.Cause(ctx)
	if last != nil && !errors.Is(last, context.Canceled) && !errors.Is(last, context.DeadlineExceeded) {
		cause = fmt.Errorf("%w; last answer: %v", cause, last)
	}
	return honeyant.E("remote.Do", kind, "", cause)
}

// attempt sends q to one node.
func (c *client) attempt(ctx context.Context, q *rpcCall) error {
	return c.attemptWithin(ctx, c.o.Attempt, q)
}

func (c *client) attemptWithin(ctx context.Context, limit time.Duration, q *rpcCall) error {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("meta-attempt: no answer within %v", limit))
	defer cancel()
	if c.o.Local != nil {
		if l, ok := c.o.Local(); ok && l != nil {
			if err := q.direct(ctx, l); !errors.Is(err, honeyant.NotLeader) {
				return err
			}
		}
	}
	if q.prepare != nil {
		if err := q.prepare(); err != nil {
			return err
		}
	}
	node, ok := c.pick(q.urgent)
	if !ok {
		return honeyant.E("remote.Do", honeyant.Unavailable, "", errors.New("no node is known that could lead"))
	}
	if q.urgent {
		defer c.hurry(ctx, node, q.takes, cancel)()
	}
	began := time.Now()
	raw, err := c.o.Caller.Call(ctx, node, q.method, q.encode())
	if err != nil {
		silence := time.Since(began)
		if q.patient {
			silence = 0
		}
		c.forget(node, silence)
		if c.also != nil && silence >= muteAfter {
			c.also.forget(node, silence)
		}
		if errors.Is(err, honeyant.Invalid) || errors.Is(err, honeyant.Corrupt) {
			return err // a retry cannot help
		}
		return unavailable(err)
	}
	var a answer
	if err := wire.Receive(raw, a.fields); err != nil {
		return honeyant.E("remote.Do", honeyant.Corrupt, node.String(), err)
	}
	if q.grant != nil {
		*q.grant = a.grant
	}
	if a.failed {
		if a.kind == honeyant.NotLeader {
			c.follow(node, a.leader)
		}
		return a.err("remote.Do", node)
	}
	c.follow(0, node)
	if c.also != nil {
		c.also.follow(0, node)
	}
	if q.decode == nil {
		return nil
	}
	return q.decode(a.body)
}

// hurryEvery is how often an urgent call checks whether it is still waiting for the right node.
const hurryEvery = muteAfter / 2

// hurry abandons a call as soon as this node hears of another leader, which is before the call
// would time out. A node that was recently silent gets only a short try, but enough for a call
// that usually takes as long as given.
func (c *client) hurry(ctx context.Context, node honeyant.NodeID, takes time.Duration, abandon func()) (stop func() bool) {
	c.mu.Lock()
	muted := c.muted(node)
	c.mu.Unlock()
	before := c.hint()
	return time.AfterFunc(max(hurryEvery, 2*takes), func() {
		defer abandon()
		for !muted {
			if now := c.hint(); now != 0 && now != before && now != node {
				c.follow(node, now)
				return
			}
			before = 0 // from the second check on, an unchanged hint counts too
			if wait.For(ctx, hurryEvery) != nil {
				return
			}
		}
	}).Stop
}

// hint returns the node that this one believes to lead, or 0.
func (c *client) hint() honeyant.NodeID {
	if c.o.Leader != nil {
		if id, ok := c.o.Leader(); ok {
			return id
		}
	}
	return 0
}

// unavailable wraps a transport error as Unavailable. Whatever the network reports, the call's
// outcome is unknown.
func unavailable(err error) error {
	if errors.Is(err, honeyant.Unavailable) {
		return err
	}
	return honeyant.E("remote.Do", honeyant.Unavailable, "", err)
}

// pick chooses the node to try. It avoids a node that was recently silent if there is another,
// because the others keep naming it as the leader until they notice the silence too.
func (c *client) pick(evenMuted bool) (honeyant.NodeID, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last != 0 && (evenMuted || !c.muted(c.last)) {
		return c.last, true
	}
	turn := c.turn
	c.turn++
	if turn%2 == 0 && c.o.Leader != nil { // only every other time: the hint may stay wrong for long
		if id, ok := c.o.Leader(); ok && id != 0 && !c.muted(id) {
			return id, true
		}
	}
	var all []honeyant.NodeID
	if c.o.Candidates != nil {
		all = c.o.Candidates()
	}
	if len(all) == 0 {
		return c.last, c.last != 0
	}
	at := turn / 2 % len(all)
	for i := range all {
		if id := all[(at+i)%len(all)]; !c.muted(id) {
			return id, true
		}
	}
	return all[at], true
}

// muted reports whether a node was recently silent. c.mu is held.
func (c *client) muted(id honeyant.NodeID) bool {
	since, ok := c.mute[id]
	return ok && time.Since(since) < c.o.Attempt
}

// silentWithin lists the nodes that timed out within d, and have not answered since.
func (c *client) silentWithin(d time.Duration) (nodes []honeyant.NodeID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, since := range c.mute {
		if time.Since(since) < d {
			nodes = append(nodes, id)
		}
	}
	return nodes
}

// follow records that node named leader as the leader. If node is 0, leader itself has answered.
func (c *client) follow(node, leader honeyant.NodeID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if leader == node {
		leader = 0
	}
	if node == 0 {
		delete(c.mute, leader) // it has answered
	}
	c.last = leader
}

// forget stops treating node as the leader after a failed call, and mutes it if the call met a long
// silence.
func (c *client) forget(node honeyant.NodeID, silence time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last == node {
		c.last = 0
	}
	if silence >= muteAfter {
		if c.mute == nil {
			c.mute = map[honeyant.NodeID]time.Time{}
		}
		c.mute[node] = time.Now()
		if c.o.OnSilent != nil {
			c.o.OnSilent(node)
		}
	}
}

func (c *client) do(ctx context.Context, call *meta.Call) (reply meta.Reply, err error) {
	reply, _, err = c.doLeased(ctx, call)
	return reply, err
}

// doLeased runs a call and also returns the granted leases, even with an error.
func (c *client) doLeased(ctx context.Context, call *meta.Call) (reply meta.Reply, grant lease.Grant, err error) {
	return c.doWatched(ctx, call, func() {})
}

// doWatched is like doLeased, and calls failed after each attempt whose outcome is unknown.
func (c *client) doWatched(ctx context.Context, call *meta.Call, failed func()) (reply meta.Reply, grant lease.Grant, err error) {
	var op []byte
	change := !meta.ReadOnly(call.Op)
	update := func() {
		if commit, ok := call.Op.(*meta.Commit); ok {
			call.Op, op = commit.AsOf(time.Now()), nil
		}
	}
	q := rpcCall{
		method: methodDo, patient: call.Op.Code() == meta.CodeAwaitLock,
		direct: func(ctx context.Context, l *meta.Leader) (err error) {
			update()
			reply, grant, err = c.o.Watch.run(ctx, l, c.o.Node, *call)
			return err
		},
		prepare: func() (err error) {
			update()
			if op == nil {
				op, err = meta.EncodeCheckedOp(c.o.level(), call.Op)
			}
			return err
		},
		encode: func() []byte {
			r := doRequest{call: *call, op: op}
			return c.o.marshal(r.fields)
		},
		decode: func(body []byte) error {
			reply = meta.NewReply(call.Op)
			if err := wire.Receive(body, reply.Fields); err != nil {
				return honeyant.E("remote.Do", honeyant.Corrupt, call.Op.Code().String(), err)
			}
			return nil
		},
		grant: &grant,
		failed: func() {
			call.Retry = change
			failed()
		},
	}
	if err := c.ask(ctx, &q); err != nil {
		return nil, grant, err
	}
	return reply, grant, nil
}

// Admin runs operations without a session. It is for nodes, stores, tokens, settings and healing,
// whose changes are idempotent. Safe for concurrent use.
type Admin struct{ c *client }

// NewAdmin returns an Admin that connects on first use.
func NewAdmin(o Options) *Admin { return &Admin{&client{o: o.withDefaults()}} }

// Do implements meta.Doer.
func (a *Admin) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	ctx, cancel := a.c.withDeadline(ctx)
	defer cancel()
	return a.c.do(ctx, &meta.Call{Op: op})
}
