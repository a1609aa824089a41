package server

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/honeyant/honeyant/drive/access"
)

const gateHandler = "honeyant_gate"

// drainer stands between the ledger and all routes. It counts the requests that run, and while the
// process is parting from its connections it tells every one of them with its next response.
type drainer struct {
	parting atomic.Int32        // how many reasons there are to part
	used    func(remote string) // told of each request's connection; nil: nobody wants to know
	monitor *monitor            // nil if the gateway reports to no colony

	mu      sync.Mutex
	running int
	none    chan struct{} // closed when running gets 0, while somebody waits
}

// part lets responses say goodbye until the returned function is called.
func (g *drainer) part() (back func()) {
	g.parting.Add(1)
	return sync.OnceFunc(func() { g.parting.Add(-1) })
}

func (g *drainer) enter() {
	g.mu.Lock()
	g.running++
	g.mu.Unlock()
}

func (g *drainer) leave() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.running--
	if g.running == 0 && g.none != nil {
		close(g.none)
		g.none = nil
	}
}

// wait returns when no request runs or the context ends, with how many run then.
func (g *drainer) wait(ctx context.Context) int {
	g.mu.Lock()
	if g.running == 0 {
		g.mu.Unlock()
		return 0
	}
	if g.none == nil {
		g.none = make(chan struct{})
	}
	none := g.none
	g.mu.Unlock()
	select {
	case <-none:
		return 0
	case <-ctx.Done():
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.running
}

// drainerModule is the drainer as Caddy sees it.
type drainerModule struct{ gate *drainer }

// CaddyModule tells Caddy how to make one: all share the drainer of the process.
func (m *drainerModule) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "http.handlers." + gateHandler, New: func() caddy.Module { return &drainerModule{gate: m.gate} }}
}

// Provision tells the monitor of this configuration's certificates.
func (m *drainerModule) Provision(ctx caddy.Context) error {
	if m.gate.monitor == nil {
		return nil
	}
	return m.gate.monitor.certificates.subscribe(ctx)
}

// ServeHTTP lets the request through.
func (m *drainerModule) ServeHTTP(w http.ResponseWriter, r *http.Request, next caddyhttp.Handler) error {
	m.gate.enter()
	defer m.gate.leave()
	if m.gate.used != nil {
		m.gate.used(r.RemoteAddr)
	}
	if m.gate.monitor != nil && m.gate.monitor.sent(r) {
		caddyhttp.SetVar(r.Context(), caddyhttp.LogSkipVar, true)
		r = r.WithContext(access.AsProbe(r.Context()))
	} else if m.gate.monitor != nil {
		if err := m.gate.monitor.diverted.Load().turnAway(w, r); err != nil {
			return err
		}
	}
	if m.gate.parting.Load() > 0 {
		w.Header().Set("Connection", "close")
	}
	return next.ServeHTTP(w, r)
}

var _ caddyhttp.MiddlewareHandler = (*drainerModule)(nil)
