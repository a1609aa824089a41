// This file connects an application to a service's last known owner, and asks the leader if that
// fails. No byte is read from the application until an owner has reached the server, so a retry
// never sends anything twice.

package forward

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// waitDeadline is how long a new connection waits for its service.
	waitDeadline = 30 * time.Second
	// After one has waited in vain, the service counts as down. Those that follow within downFor of
	// each other get one look for it, so that they hold up no worker of a web server.
	downFor = time.Minute
	// mostWaiting bounds the connections that do.
	mostWaiting = 1024
	// staleAfter is the wait after which an application that has closed its side has given up. It
	// may have gone on, so its request must not arrive now.
	staleAfter = time.Second
	// lookPace is the least time between two questions for a service's owner.
	lookPace = 200 * time.Millisecond
	// linkDeadline bounds the making of a link, which may take a relay.
	linkDeadline = 10 * time.Second
	// busyReason is the payload of a reset by a daemon that is full. It is part of the protocol.
	busyReason = "too many connections"
)

var (
	errBusy    = errors.New(busyReason)
	errNoOwner = errors.New("no machine runs the service")
	errDialing = errors.New("the machine does not answer")
	errGaveUp  = errors.New("the application has given up")
)

// listener is the local end of a route.
type listener struct {
	Route
	f      *Forwarder
	ctx    context.Context // ends with the route, and so do its connections
	cancel context.CancelFunc
	open   atomic.Bool   // it has the port
	closed chan struct{} // it has given the port up

	callers atomic.Pointer[spec.Callers] // nil: everybody

	inCopies atomic.Bool
	balancer balancer

	waiting  slots       // its own
	watching atomic.Bool // watchReach runs

	mu      sync.Mutex // guards all below
	owner   honeyant.NodeID
	asked   time.Time
	looked  chan struct{} // closed when the question under way is answered; nil if there is none
	warned  time.Time
	refused time.Time // when a refusal was last logged
	trial   string    // the address for probes, once it is open
	missed  time.Time // when a connection last waited in vain; zero after one has arrived
}

// A path is a connection that a server has accepted.
type path interface {
	// carry copies in both directions until they have ended, or ctx has. It closes both ends.
	carry(ctx context.Context, local Conn)
	abort()
}

// serve is called with one of the slots for waiting.
func (l *listener) serve(conn Conn, leave func()) {
	if who := l.check(conn); who != nil {
		leave()
		l.refuse(conn, who)
		return
	}
	p, err := l.await(conn)
	leave()
	if err != nil {
		conn.Abort()
		l.warn(err)
		return
	}
	defer l.f.leave(l.Route)
	p.carry(l.ctx, conn)
}

// await returns with a slot, unless it fails.
func (l *listener) await(conn Conn) (path, error) {
	began := time.Now()
	ctx, cancel := context.WithTimeout(l.ctx, waitDeadline)
	defer cancel()
	stale := func() bool { return time.Since(began) >= staleAfter && conn.HungUp() }
	for looked := false; !stale(); looked = true {
		p, err := l.try(ctx)
		down := l.note(err, false)
		if down && looked {
			return nil, err
		}
		if err == nil && !stale() {
			return p, nil
		}
		if err == nil {
			p.abort()
			l.f.leave(l.Route)
			break
		}
		select {
		case <-l.look():
		case <-ctx.Done():
			l.note(err, true)
			return nil, err
		}
	}
	return nil, errGaveUp
}

// note takes the outcome of a try, and reports whether the service counts as down. A daemon that is
// full shows that it is not.
func (l *listener) note(err error, last bool) (down bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case err == nil || errors.Is(err, errBusy):
		l.missed = time.Time{}
	case last || time.Since(l.missed) < downFor:
		l.missed = time.Now()
		return true
	}
	return false
}

func (l *listener) lastOwner() honeyant.NodeID {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.owner
}

func (l *listener) try(ctx context.Context) (p path, err error) {
	owner, inCopies := l.lastOwner(), l.inCopies.Load()
	switch {
	case owner == 0 && !inCopies:
		return nil, errNoOwner
	case !l.f.admit(l.Route):
		return nil, errBusy
	case inCopies:
		p, err = l.tryCopies(ctx)
	default:
		p, err = l.f.open(ctx, owner, l.Route)
		if err != nil && owner != l.f.o.Self {
			l.watchReach(owner)
		}
	}
	if err != nil {
		l.f.leave(l.Route)
	}
	return p, err
}

func (f *Forwarder) open(ctx context.Context, node honeyant.NodeID, r Route) (path, error) {
	if node == f.o.Self {
		return f.connect(ctx, r)
	}
	return f.openAt(ctx, node, r)
}

// look asks for the owner, once for all who wait. Without an answer, the last one stays.
func (l *listener) look() <-chan struct{} {
	if l.inCopies.Load() {
		return l.lookForCopies()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.looked != nil {
		return l.looked
	}
	l.looked = make(chan struct{})
	pause := lookPace - time.Since(l.asked)
	l.f.work.Go(func() {
		_ = wait.For(l.ctx, pause) // then the question fails
		ctx, cancel := context.WithTimeout(l.ctx, askDeadline)
		defer cancel()
		owner, err := l.f.o.Owner(ctx, l.Path)
		l.mu.Lock()
		defer l.mu.Unlock()
		if err == nil {
			l.owner = owner
		}
		close(l.looked)
		l.asked, l.looked = time.Now(), nil
	})
	return l.looked
}

// warn logs one line a minute.
func (l *listener) warn(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ctx.Err() == nil && time.Since(l.warned) >= time.Minute {
		l.warned = time.Now()
		l.f.o.Log.Warn("a connection has not reached its service; see: honeyant service ls", "service", l.Path, "owner", l.owner, "error", err)
	}
}

// dial is the link to a machine, from the attempt to make it until its end.
type dial struct {
	done chan struct{} // closed once link or err is set
	link *link
	err  error
}

// openAt waits only briefly for a link: the machine may be dead, and no longer the owner.
func (f *Forwarder) openAt(ctx context.Context, owner honeyant.NodeID, r Route) (path, error) {
	d := f.dialTo(owner)
	if !wait.Over(d.done) {
		select {
		case <-d.done:
		case <-time.After(lookPace):
			return nil, errDialing
		}
	}
	if d.err != nil {
		return nil, d.err
	}
	return d.link.open(ctx, r)
}

func (f *Forwarder) dialTo(node honeyant.NodeID) *dial {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.out[node] != nil {
		return f.out[node]
	}
	d := &dial{done: make(chan struct{})}
	f.out[node] = d
	f.work.Go(func() {
		d.link, d.err = f.newLink(node)
		close(d.done)
		if d.err == nil {
			err := d.link.run()
			f.o.Log.Debug("forwarding link ended", "node", node, "error", err)
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.out, node)
	})
	return d
}

func (f *Forwarder) newLink(node honeyant.NodeID) (*link, error) {
	addr, ok := f.o.Resolve(node)
	if !ok {
		return nil, errors.New("the machine's address is not known")
	}
	ctx, cancel := context.WithTimeout(f.ctx, linkDeadline)
	defer cancel()
	conn, err := f.o.Network.Dial(ctx, addr, node, rpc.ProtoForward)
	if err != nil {
		return nil, err
	}
	return newLink(f.ctx, conn, &f.fund, nil), nil
}
