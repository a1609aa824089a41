// This file attributes probes to releases. A probe counts for a release only if the gate led to
// that release throughout. While the gate is closed, a site keeps its earlier health, so DNS does
// not change.

package server

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// For freshFor after its gate has opened, a site is probed at freshProbePace. That covers the
	// minute for which the leader watches a release that works.
	freshFor       = 90 * time.Second
	freshProbePace = time.Second
	// gatePace replaces monitorPace while a gate is closed or fresh.
	gatePace = 250 * time.Millisecond
	// For eagerFor, a release that fails behind its gate is probed at gatePace. It may still start.
	eagerFor = 3 * time.Second
	// closedPace is how soon the monitor sees that a closed gate lets probes pass. Visitors wait.
	closedPace = 10 * time.Millisecond
	// shortestPatience is the least time for which a page is taken to wait for its own request.
	shortestPatience = 200 * time.Millisecond
	// hangUpLag is how much later than the page's error the end of that request may be noticed.
	hangUpLag = 100 * time.Millisecond
)

var errClosed = &fault{"its requests wait for a release that does not start", "See: honeyant app ls"}

// opening is one time for which probes could pass a gate. It is zero for a closed gate or a
// plain site.
type opening struct {
	release spec.Release
	since   time.Time
}

// gateView is a gate at one moment.
type gateView struct {
	opening
	note   spec.GateNote
	trying bool // only probes reach the release
	beside bool // visitors reach the release before
}

func (t target) viewGate() (v gateView) {
	if t.add.Gate == "" {
		return v
	}
	gate := spec.Gate(t.add.Gate)
	v.since = gate.ForProbes().Opened(&v.note) // first, since that file becomes the other
	v.trying = !v.since.IsZero()
	if !v.trying {
		v.since = gate.Opened(&v.note)
	} else if v.note.InCopies() {
		var open spec.Release
		v.beside = !gate.Opened(&open).IsZero() && open != v.note.Release
	}
	v.release = v.note.Release
	return v
}

// wasSelfHeld follows a probe that has failed behind a closed gate. It reports whether a request
// has come and given up meanwhile. If that was a visitor, the gate opens as it did before level 8.
func (t target) wasSelfHeld(ctx context.Context, asked time.Time) bool {
	if time.Since(asked) < shortestPatience {
		return false
	}
	_ = wait.For(ctx, hangUpLag) // then the monitor has ended
	return access.AbandonedSince(t.add.Gate, asked)
}

// rest waits for the monitor's next look. A closed gate that lets probes pass brings that forward.
func (m *monitor) rest(ctx context.Context, seen []observed) {
	pace := monitorPace
	if slices.ContainsFunc(seen, func(o observed) bool { return o.changing }) {
		pace = gatePace
	}
	closed := slices.DeleteFunc(slices.Clone(seen), func(o observed) bool { return !o.holdsVisitors() })
	next := time.After(pace)
	for !slices.ContainsFunc(closed, func(o observed) bool { return !o.viewGate().since.IsZero() }) {
		var again <-chan time.Time
		if len(closed) > 0 {
			again = time.After(closedPace)
		}
		select {
		case <-again:
			continue
		case <-ctx.Done():
		case <-m.wake:
		case <-next:
		}
		return
	}
}

// holdsVisitors reports whether the gate has closed so lately that no visitor has given up.
func (h *health) holdsVisitors() bool {
	return !h.closed.IsZero() && time.Since(h.closed) < spec.GateHoldLimit
}

// checkGate reports whether the site may be probed now, and brings a probe forward if it is fresh.
func (h *health) checkGate(t target) (open bool) {
	if t.add.Gate == "" {
		return true
	}
	now := t.viewGate()
	if h.trying && !now.trying {
		h.admitted = time.Now()
	}
	h.trying, h.triesBeside = now.trying, now.beside
	fresh := time.Since(now.since).Abs() < freshFor || time.Since(h.admitted) < freshFor
	h.changing = now.since.IsZero() || now.trying || fresh || now.release != t.release
	if now.since.IsZero() {
		h.noteClosed(spec.Gate(t.add.Gate))
		return false
	}
	h.closed = time.Time{}
	pace := freshProbePace
	if now.trying && (h.fault != nil || h.trialFault != nil) && time.Since(now.since).Abs() < eagerFor {
		pace = gatePace
	}
	if now.opening != h.opening || (now.trying || fresh) && time.Since(h.ended) >= pace {
		h.due = time.Time{}
	}
	return true
}

func (h *health) noteClosed(gate spec.Gate) {
	switch {
	case h.closed.IsZero(), !gate.StandIn().Opened(&spec.GateNote{}).IsZero(): // nobody has waited yet
		h.closed = time.Now()
	case time.Since(h.closed) >= spec.GateHoldLimit: // visitors get errors from now on
		h.note(errClosed)
		h.opening = opening{}
	}
}

// hideReleases keeps the lists and the stored files of releases from all visitors.
func hideReleases(r spec.Release) {
	access.ProtectInVolume(spec.StoreDir("")) // it also has those of applications without a site
	if r.App != "" {
		dir := spec.AppDir(r.App)
		access.ProtectInVolume(dir+"/.release", dir+"/.release.new", dir+"/.release.next")
	}
}

// askInside passes a request to the routes of its port. A new application must be judged before it
// has its certificate, without which no handshake works.
func askInside(req *http.Request) (*http.Response, error) {
	local, err := netip.ParseAddrPort(req.URL.Host)
	app, _ := caddy.ActiveContext().AppIfConfigured("http") // then it is nil
	running, serves := app.(*caddyhttp.App)
	if err != nil || !serves {
		return nil, errNoAnswer
	}
	hasPort := func(text string) bool {
		at, err := caddy.ParseNetworkAddress(text)
		return err == nil && at.StartPort == uint(local.Port())
	}
	for _, server := range running.Servers {
		if !slices.ContainsFunc(server.Listen, hasPort) {
			continue
		}
		ctx := context.WithValue(req.Context(), http.LocalAddrContextKey, net.TCPAddrFromAddrPort(local))
		return answerOf(server, req.WithContext(ctx))
	}
	return nil, errNoAnswer
}

// answerOf runs a handler as a server would. The request ends when the answer's body is closed.
func answerOf(h http.Handler, req *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancel(req.Context())
	body, sink := io.Pipe()
	context.AfterFunc(ctx, func() { sink.CloseWithError(ctx.Err()) })
	w := &pipedWriter{header: http.Header{}, body: sink, head: make(chan *http.Response, 1)}
	go w.serve(h, received(ctx, req))
	select {
	case resp := <-w.head:
		resp.Body = pipedBody{body, cancel}
		return resp, nil
	case <-ctx.Done():
		cancel()
		return nil, ctx.Err()
	}
}

type pipedBody struct {
	io.Reader
	leave context.CancelFunc
}

func (b pipedBody) Close() error {
	b.leave()
	return nil
}

// received returns a request as a server would have read it.
func received(ctx context.Context, sent *http.Request) *http.Request {
	r := sent.Clone(ctx)
	r.RemoteAddr, r.RequestURI, r.Body = r.URL.Host, r.URL.RequestURI(), http.NoBody
	if sent.URL.Scheme == "https" {
		r.TLS = &tls.ConnectionState{Version: tls.VersionTLS13, HandshakeComplete: true, ServerName: spec.Site{Name: r.Host}.Host()}
	}
	r.URL.Scheme, r.URL.Host = "", ""
	return r
}

// pipedWriter tells the first final status of an answer with its headers, and then pipes the body.
type pipedWriter struct {
	header http.Header
	body   *io.PipeWriter
	head   chan *http.Response
	told   sync.Once
}

func (w *pipedWriter) serve(h http.Handler, r *http.Request) {
	defer func() {
		if recover() != nil { // that is how a handler aborts
			w.WriteHeader(http.StatusBadGateway)
			w.body.CloseWithError(io.ErrUnexpectedEOF)
		}
		w.WriteHeader(http.StatusOK)
		w.body.Close()
	}()
	h.ServeHTTP(w, r)
}

func (w *pipedWriter) Header() http.Header { return w.header }

func (w *pipedWriter) WriteHeader(status int) {
	if status >= http.StatusOK {
		w.told.Do(func() { w.head <- &http.Response{StatusCode: status, Header: w.header.Clone(), ContentLength: -1} })
	}
}

func (w *pipedWriter) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	return w.body.Write(p)
}

func (w *pipedWriter) Flush() { w.WriteHeader(http.StatusOK) }
