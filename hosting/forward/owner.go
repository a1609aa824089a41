// This file accepts forwarded connections on a service's machine, but only for a route that a local
// runner has offered. They are reset when the offer ends, so they never outlast the runner's
// permission to run.

package forward

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/internal/rpc"
)

// connectDeadline bounds the wait for a server whose queue is full.
const connectDeadline = 3 * time.Second

var errNotHere = errors.New("the machine does not run the service")

// offer is one run of a service on this machine.
type offer struct {
	ctx    context.Context
	cancel context.CancelFunc
	expiry *time.Timer

	// Forwarder.mu guards these.
	open     int // connections
	draining bool
}

// Offer lets connections reach a route's port on this machine for d. If d is not positive, it ends
// those that there are.
func (f *Forwarder) Offer(r Route, d time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	o := f.offers[r]
	if o != nil {
		if o.expiry.Stop() && d > 0 {
			o.expiry.Reset(d)
			return
		}
		o.cancel()
		delete(f.offers, r)
	}
	if d > 0 {
		o = &offer{}
		o.ctx, o.cancel = context.WithCancel(context.Background())
		o.expiry = time.AfterFunc(d, o.cancel)
		f.offers[r] = o
	}
}

// Drain refuses new connections to a route's port until its offer ends. It returns how many are
// left.
func (f *Forwarder) Drain(_ context.Context, r Route) (open int, _ error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	o := f.offers[r]
	if o == nil {
		return 0, nil
	}
	o.draining = true
	return o.open, nil
}

// accept counts a connection until leave is called. It returns nil if the route is not offered.
func (f *Forwarder) accept(r Route) (o *offer, leave func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	o = f.offers[r]
	if o == nil || o.ctx.Err() != nil || o.draining {
		return nil, nil
	}
	o.open++
	return o, func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		o.open--
	}
}

// connect connects to the server on this machine.
func (f *Forwarder) connect(ctx context.Context, r Route) (*server, error) {
	o, leave := f.accept(r)
	if o == nil {
		return nil, errNotHere
	}
	ctx, cancel := context.WithTimeout(ctx, connectDeadline)
	defer cancel()
	conn, err := f.o.Loopback.Dial(ctx, r.Port)
	switch {
	case err == nil || errors.Is(err, syscall.ECONNREFUSED):
		f.setProblem("source", "")
	case errors.Is(err, errNoSource):
		f.setProblem("source", "Nobody can reach a service while this machine runs it: "+err.Error()+". "+SourceAdvice)
	}
	if err != nil {
		leave()
		return nil, err
	}
	return &server{conn, o.ctx, leave}, nil
}

// serveLink answers a member. Its new link replaces the old one, which it has given up.
func (f *Forwarder) serveLink(ctx context.Context, conn rpc.Conn) {
	l, peer := newLink(ctx, conn, &f.fund, f.serveStream), conn.Peer()
	f.mu.Lock()
	old := f.in[peer]
	f.in[peer] = l
	f.mu.Unlock()
	if old != nil {
		old.cancel(errors.New("the machine has made another link"))
	}
	err := l.run()
	f.o.Log.Debug("forwarding link ended", "peer", peer, "error", err)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.in[peer] == l {
		delete(f.in, peer)
	}
}

// serveStream does not wait, since the link's reader calls it.
func (f *Forwarder) serveStream(s *stream, r Route) {
	if !f.admit(r) {
		s.refuse(errBusy)
		return
	}
	f.work.Go(func() {
		defer f.leave(r)
		server, err := f.connect(s.ctx, r)
		if err != nil {
			s.refuse(err)
			return
		}
		defer server.leave()
		_ = s.link.send(appendFrame(nil, kindOpened, s.id, nil)) // else the stream has ended too
		s.carry(server.offered, server.conn)
	})
}
