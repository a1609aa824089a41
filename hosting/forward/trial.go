// This file gives the gateway's probes an address that leads to the release on trial, while the
// service's own address still leads to the release before.

package forward

import (
	"context"
	"net"

	"github.com/honeyant/honeyant/api/spec"
)

// trialAddress listens at a port of the kernel's choice, until the service's listener ends.
func (l *listener) trialAddress() (string, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.trial != "" {
		return l.trial, nil
	}
	host, _, _ := net.SplitHostPort(l.address())
	port, err := l.f.o.Loopback.Listen(net.JoinHostPort(host, "0"))
	if err != nil {
		return "", err
	}
	probes := &listener{Route: l.Route, f: l.f, waiting: make(slots, ownWaiting)}
	probes.Trial = true
	probes.ctx, probes.cancel = context.WithCancel(l.ctx)
	probes.callers.Store(&spec.Callers{}) // only root and the daemon's user
	probes.inCopies.Store(true)
	l.f.work.Go(func() { probes.accept(port) })
	l.trial = port.Addr().String()
	return l.trial, nil
}
