package gateway

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"strconv"
	"strings"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/caddyconfig"
	"github.com/caddyserver/caddy/v2/caddyconfig/caddyfile"
	"github.com/caddyserver/caddy/v2/caddyconfig/httpcaddyfile"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/honeyant/honeyant/internal/inflight"
	"github.com/honeyant/honeyant/internal/logcode"
)

// canaryModule gives a share of the clients to routes that are new, a new origin or another
// configuration, and takes them back when these fail more often than what follows.
type canaryModule struct {
	Share  float64         `json:"share"`                                                     // of the clients, in percent
	Routes json.RawMessage `json:"routes" caddy:"namespace=http.handlers inline_key=handler"` // the new ones

	routes caddyhttp.MiddlewareHandler
	judge  *TrialJudge
	log    *slog.Logger
}

// CaddyModule implements caddy.Module.
func (m *canaryModule) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "http.handlers." + canaryName, New: func() caddy.Module { return new(canaryModule) }}
}

// Provision sets the new routes up.
func (m *canaryModule) Provision(ctx caddy.Context) error {
	m.log, m.judge = ctx.Slogger(), NewTrialJudge()
	routes, err := ctx.LoadModule(m, "Routes")
	if err != nil {
		return err
	}
	m.routes = routes.(caddyhttp.MiddlewareHandler)
	return nil
}

// chosen reports whether a client is one of the share: the same one always is.
func (m *canaryModule) chosen(r *http.Request) bool {
	client, _ := caddyhttp.GetVar(r.Context(), caddyhttp.ClientIPVarKey).(string)
	h := fnv.New32a()
	h.Write([]byte(client))
	const steps = 10_000
	return float64(h.Sum32()%steps) < m.Share*steps/100
}

// ServeHTTP answers by the new routes or by next.
func (m *canaryModule) ServeHTTP(w http.ResponseWriter, r *http.Request, next caddyhttp.Handler) error {
	if m.judge.Over() || !m.chosen(r) {
		failed := true
		defer func() { m.judge.Old(failed && !gone(r)) }()
		seen := &statusWriter{ResponseWriterWrapper: caddyhttp.ResponseWriterWrapper{ResponseWriter: w}}
		err := next.ServeHTTP(seen, r)
		failed = seen.status >= http.StatusInternalServerError || statusOf(err) >= http.StatusInternalServerError
		return err
	}
	if req := inflight.From(r.Context()); req != nil {
		req.SetRoute("canary", req.Limits())
	}
	// Who only looks gets the old answer where the new one fails, and notices nothing.
	looks := (r.Method == http.MethodGet || r.Method == http.MethodHead) && r.Header.Get("Upgrade") == ""
	before := w.Header().Clone()
	again := r.Clone(r.Context())
	seen := &statusWriter{ResponseWriterWrapper: caddyhttp.ResponseWriterWrapper{ResponseWriter: w}, hold: looks}
	failed := true
	defer func() {
		if m.judge.New(failed && !gone(r)) {
			m.log.Warn("canary disabled until the next reload: its error rate is higher than the baseline", "code", string(logcode.CanaryBack), "errors", m.judge.String())
		}
	}()
	err := m.routes.ServeHTTP(seen, r, next)
	failed = seen.status >= http.StatusInternalServerError || statusOf(err) >= http.StatusInternalServerError
	if !failed || !looks || seen.sent || gone(r) {
		return err
	}
	clear(w.Header())
	maps.Copy(w.Header(), before)
	return next.ServeHTTP(w, again)
}

// gone reports whether the client went away: what ends by that is nobody's error.
func gone(r *http.Request) bool { return r.Context().Err() != nil }

// statusWriter sees the status. If hold is set it keeps errors to itself.
type statusWriter struct {
	caddyhttp.ResponseWriterWrapper
	hold   bool
	status int
	sent   bool // something went to the client
}

// WriteHeader notes the status.
func (w *statusWriter) WriteHeader(status int) {
	if w.status == 0 && (status >= http.StatusOK || status == http.StatusSwitchingProtocols) {
		w.status = status
	}
	if !w.held() {
		w.sent = w.sent || status >= http.StatusOK
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *statusWriter) held() bool { return w.hold && w.status >= http.StatusInternalServerError }

// Write sends a piece.
func (w *statusWriter) Write(p []byte) (int, error) {
	if w.status == 0 {
		w.WriteHeader(http.StatusOK)
	}
	if w.held() {
		return len(p), nil
	}
	return w.ResponseWriter.Write(p)
}

// ReadFrom sends all of r.
func (w *statusWriter) ReadFrom(r io.Reader) (int64, error) {
	if w.status == 0 {
		w.WriteHeader(http.StatusOK)
	}
	if w.held() {
		return io.Copy(io.Discard, r)
	}
	return w.ResponseWriterWrapper.ReadFrom(r)
}

// FlushError sends what is buffered.
func (w *statusWriter) FlushError() error {
	if w.held() {
		return nil
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// parseCanary reads `canary 5% { ... }`, with directives in the block.
func parseCanary(h httpcaddyfile.Helper) (caddyhttp.MiddlewareHandler, error) {
	h.Next()
	var share string
	if !h.AllArgs(&share) {
		return nil, h.Errf("write: canary 5%% { ... }")
	}
	percent, err := strconv.ParseFloat(strings.TrimSuffix(share, "%"), 64)
	if err != nil || !(percent > 0 && percent <= 100) {
		return nil, h.Errf("canary %q: write a share such as 5%%", share)
	}
	h.Reset()
	segment := h.NextSegment()
	block := append([]caddyfile.Token{segment[0]}, segment[2:]...)
	routes, err := httpcaddyfile.ParseSegmentAsSubroute(h.WithDispenser(caddyfile.NewDispenser(block)))
	if err != nil {
		return nil, err
	}
	return &canaryModule{Share: percent, Routes: caddyconfig.JSONModuleObject(routes, "handler", "subroute", nil)}, nil
}

// Validate finds what cannot be meant.
func (m *canaryModule) Validate() error {
	if !(m.Share > 0 && m.Share <= 100) {
		return fmt.Errorf("canary: %g is not a valid percentage", m.Share)
	}
	if m.routes == nil {
		return errors.New("canary: the block is empty; add the directives to try")
	}
	return nil
}

var (
	_ caddy.Provisioner           = (*canaryModule)(nil)
	_ caddy.Validator             = (*canaryModule)(nil)
	_ caddyhttp.MiddlewareHandler = (*canaryModule)(nil)
)
