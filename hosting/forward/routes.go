// This file keeps a listener for each service. It fetches the routes only when the stamp in a
// heartbeat's reply changes. The stamp is only a hint: the leader's answer opens and closes
// listeners.

package forward

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// askDeadline bounds a question to the leader.
	askDeadline = 3 * time.Second
	// retryEvery is the pause after the routes or a local port could not be had.
	retryEvery = 2 * time.Second
)

// Hear takes the stamp of the services from a heartbeat's reply. It does not wait.
func (f *Forwarder) Hear(stamp uint64) {
	if f.stamp.Swap(stamp) != stamp {
		wait.Wake(f.wake)
	}
}

// Refresh fetches the routes without a wait for the next stamp. That one is then news in any case,
// since the services may return to the last.
func (f *Forwarder) Refresh() {
	const noStamp = 2 // each is odd, or 0
	f.stamp.Store(noStamp)
	wait.Wake(f.wake)
}

func (f *Forwarder) followRoutes(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-f.wake:
		}
		for {
			routes, err := f.askRoutes(ctx)
			if err == nil {
				f.setRoutes(ctx, routes)
				break
			}
			if wait.For(ctx, retryEvery) != nil {
				return
			}
		}
	}
}

func (f *Forwarder) askRoutes(ctx context.Context) ([]Listing, error) {
	ctx, cancel := context.WithTimeout(ctx, askDeadline)
	defer cancel()
	return f.o.Routes(ctx)
}

// setRoutes closes first, since a new route may have the port of an old one.
func (f *Forwarder) setRoutes(ctx context.Context, routes []Listing) {
	var gone []*listener
	f.mu.Lock()
	for r, l := range f.listeners {
		if !slices.ContainsFunc(routes, func(listed Listing) bool { return listed.Route == r }) {
			gone = append(gone, l)
			delete(f.listeners, r)
		}
	}
	f.mu.Unlock()
	for _, l := range gone {
		l.cancel()
		<-l.closed
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range routes {
		if known := f.listeners[r.Route]; known != nil {
			known.callers.Store(r.Callers)
			known.inCopies.Store(r.InCopies)
			continue
		}
		l := &listener{Route: r.Route, f: f, waiting: make(slots, ownWaiting), closed: make(chan struct{})}
		l.callers.Store(r.Callers)
		l.inCopies.Store(r.InCopies)
		l.ctx, l.cancel = context.WithCancel(ctx)
		f.listeners[r.Route] = l
		f.work.Go(l.run)
	}
}

// Address returns where this machine forwards a route, or "" if no service has it.
func (f *Forwarder) Address(r Route) (string, error) {
	f.mu.Lock()
	l := f.listeners[Route{Path: r.Path, Port: r.Port}]
	f.mu.Unlock()
	switch {
	case l == nil:
		return "", nil
	case !l.open.Load(): // another program may answer there
		return "", honeyant.E("", honeyant.Unavailable, r.Path, fmt.Errorf("the daemon cannot listen at %s; see: honeyant status", r.address()))
	case r.Trial:
		return l.trialAddress()
	}
	return r.address(), nil
}

// run accepts connections, once it has the port.
func (l *listener) run() {
	defer close(l.closed)
	port := l.obtain("Applications", func() (Listener, error) { return l.f.o.Loopback.Listen(l.address()) })
	if port == nil {
		return
	}
	var containers sync.WaitGroup
	containers.Go(l.serveContainers)
	l.open.Store(true)
	l.accept(port)
	containers.Wait()
}

func (l *listener) serveContainers() {
	side, ok := l.f.o.Loopback.(containerSide)
	if !ok {
		return
	}
	port := l.obtain("Containers", func() (Listener, error) { return side.ListenForContainers(l.number()) })
	if port != nil {
		l.accept(port)
	}
}

func (l *listener) number() string {
	_, number, _ := net.SplitHostPort(l.address())
	return number
}

// obtain tries for a port, and reports meanwhile who lacks it. It returns nil if the route ends.
func (l *listener) obtain(who string, listen func() (Listener, error)) Listener {
	subject := fmt.Sprint(l.Route, who)
	defer l.f.setProblem(subject, "")
	for {
		port, err := listen()
		if err == nil {
			return port
		}
		l.f.setProblem(subject, fmt.Sprintf("%s on this machine cannot reach the service in %s: %v. "+
			"Stop the program that has the port; to find it: ss -ltnp sport = :%s", who, l.Path, err, l.number()))
		if wait.For(l.ctx, retryEvery) != nil {
			return nil
		}
	}
}

func (l *listener) accept(port Listener) {
	defer port.Close()
	context.AfterFunc(l.ctx, func() { port.Close() })
	for l.ctx.Err() == nil {
		conn, err := port.Accept()
		if err != nil { // for lack of descriptors, which passes
			_ = wait.For(l.ctx, lookPace)
			continue
		}
		leave, ok := l.placeToWait()
		if !ok {
			conn.Abort()
			continue
		}
		l.f.work.Go(func() { l.serve(conn, leave) })
	}
}
