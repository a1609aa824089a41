// This file defines the directive `release`, which pauses an application's requests while its files
// change; see spec.Gate. A request holds the gate for as long as a new release could change its
// answer.

package gateway

import (
	"context"
	"errors"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/caddyconfig/httpcaddyfile"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/drive/access"
)

var errHeld = errors.New("the application's release has not started in time; see: honeyant app ls")

// releaseModule is the same for all releases, so a deploy needs no reload.
type releaseModule struct {
	Gate spec.Gate `json:"gate"`
}

// CaddyModule implements caddy.Module.
func (m *releaseModule) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "http.handlers.honeyant_release", New: func() caddy.Module { return new(releaseModule) }}
}

// ServeHTTP waits at the gate. No other deadline of the request runs meanwhile.
func (m *releaseModule) ServeHTTP(w http.ResponseWriter, r *http.Request, next caddyhttp.Handler) error {
	if access.IsProbe(r.Context()) {
		return m.serveBehind(m.Gate.EnterAsProbe, w, r, next)
	}
	return m.serveBehind(m.Gate.EnterOrStandIn, w, r, next)
}

type entering func(context.Context) (pass *os.File, waited bool, _ error)

func (m *releaseModule) serveBehind(enter entering, w http.ResponseWriter, r *http.Request, next caddyhttp.Handler) error {
	limited, cancel := context.WithTimeoutCause(r.Context(), spec.GateHoldLimit, errHeld)
	arrived := time.Now()
	pass, waited, err := enter(limited)
	cancel()
	if err != nil {
		if r.Context().Err() != nil {
			access.NoteAbandoned(string(m.Gate), arrived)
		}
		w.Header().Set("Retry-After", "5")
		return caddyhttp.Error(http.StatusServiceUnavailable, err)
	}
	defer pass.Close()
	if waited {
		if routes := laterRoutes(r); routes != nil { // the release may have another port or directory
			_ = pass.Close() // those routes take their own
			return routes.Compile(noRoute).ServeHTTP(w, r)
		}
	}
	held := &heldWriter{ResponseWriterWrapper: caddyhttp.ResponseWriterWrapper{ResponseWriter: w}, pass: pass, early: r.Method == http.MethodConnect}
	ctx := access.WithEarlier(context.WithValue(r.Context(), heldKey{}, held), held.findEarlier)
	ctx = access.WithUploads(ctx, held.isNew)
	if m.Gate.IsStandIn(pass) {
		note, _, _ := held.note("") // a gate always has one
		frozen, end, ok := access.WithStandIn(ctx, note)
		if !ok {
			_ = m.Gate.CloseStandIn() // so that the site's health counts the wait
			return m.serveBehind(m.Gate.Enter, w, r, next)
		}
		defer end()
		ctx = frozen
	}
	return next.ServeHTTP(held, r.WithContext(ctx))
}

var noRoute = caddyhttp.HandlerFunc(func(http.ResponseWriter, *http.Request) error {
	return caddyhttp.Error(http.StatusNotFound, errors.New("the site was removed"))
})

// laterRoutes returns those of the request's port, if the gateway has reloaded since it came.
func laterRoutes(r *http.Request) caddyhttp.RouteList {
	old, known := r.Context().Value(caddyhttp.ServerCtxKey).(*caddyhttp.Server)
	app, _ := caddy.ActiveContext().AppIfConfigured("http") // then nothing is served
	running, serves := app.(*caddyhttp.App)
	if !known || !serves {
		return nil
	}
	for _, s := range running.Servers {
		if s != old && slices.Equal(s.Listen, old.Listen) {
			return s.Routes
		}
	}
	return nil
}

type heldKey struct{}

// heldWriter leaves the gate at the header of an answer that would make each deploy wait: a stream
// that never ends, or a file that is open already.
type heldWriter struct {
	caddyhttp.ResponseWriterWrapper
	pass  *os.File
	early bool
}

// answersWithFile tells the gate, if there is one, that no program has a part in the answer.
func answersWithFile(r *http.Request) {
	if held, ok := r.Context().Value(heldKey{}).(*heldWriter); ok {
		held.early = true
	}
}

// triesCopies reports whether a request is a probe of a release in copies that is on trial.
func triesCopies(r *http.Request) bool {
	held, isApp := r.Context().Value(heldKey{}).(*heldWriter)
	if !isApp || !spec.IsForProbes(held.pass) {
		return false
	}
	note, _, _ := held.note("") // a gate always has one
	return note.InCopies()
}

// WriteHeader implements http.ResponseWriter.
func (w *heldWriter) WriteHeader(status int) {
	stream := strings.HasPrefix(w.Header().Get("Content-Type"), "text/event-stream")
	if status == http.StatusSwitchingProtocols || status >= http.StatusOK && (w.early || stream) {
		_ = w.pass.Close() // it was only read
	}
	w.ResponseWriter.WriteHeader(status)
}

// parseRelease reads `release * GATE`, which the gateway writes into an application's sites.
func parseRelease(h httpcaddyfile.Helper) (caddyhttp.MiddlewareHandler, error) {
	h.Next()
	var gate string
	if !h.AllArgs(&gate) {
		return nil, h.ArgErr()
	}
	return &releaseModule{Gate: spec.Gate(gate)}, nil
}
