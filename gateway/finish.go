package gateway

import (
	"context"
	"io"
	"net/http"
	"time"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/caddyconfig/httpcaddyfile"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/internal/inflight"
)

// finishModule reads an origin's answer to its end although the client has gone, for a cache behind
// it.
type finishModule struct {
	Within caddy.Duration `json:"within,omitempty"` // of the request's begin; default finishWithin
}

// finishWithin is for origins that never end.
const finishWithin = 5 * time.Minute

// CaddyModule implements caddy.Module.
func (m *finishModule) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "http.handlers." + finishName, New: func() caddy.Module { return new(finishModule) }}
}

// ServeHTTP lets next go on without its client. Only who looks is answered from a cache.
func (m *finishModule) ServeHTTP(w http.ResponseWriter, r *http.Request, next caddyhttp.Handler) error {
	if access.IsProbe(r.Context()) { // it leaves each stream and each large page
		return next.ServeHTTP(w, r)
	}
	if r.Method != http.MethodGet || r.Header.Get("Upgrade") != "" {
		return next.ServeHTTP(w, r)
	}
	within := time.Duration(m.Within)
	if within <= 0 {
		within = finishWithin
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), within)
	defer cancel()
	if req := inflight.From(r.Context()); req != nil {
		req.OnKill(cancel) // a limit fired, or an operator wants it
	}
	to := &finishWriter{ResponseWriterWrapper: caddyhttp.ResponseWriterWrapper{ResponseWriter: w}}
	err := next.ServeHTTP(to, r.WithContext(ctx))
	if err == nil {
		err = to.lost
	}
	return err
}

// finishWriter forgets what a client that has gone does not take.
type finishWriter struct {
	caddyhttp.ResponseWriterWrapper
	lost error // since when: nil while the client is there
}

// Write sends a piece, or lets it go.
func (w *finishWriter) Write(p []byte) (int, error) {
	if w.lost == nil {
		_, w.lost = w.ResponseWriter.Write(p)
	}
	return len(p), nil
}

// ReadFrom reads all of r, whoever is there to take it.
func (w *finishWriter) ReadFrom(r io.Reader) (int64, error) { return io.Copy(writeOnly{w}, r) }

// FlushError sends what is buffered.
func (w *finishWriter) FlushError() error {
	if w.lost == nil {
		w.lost = http.NewResponseController(w.ResponseWriter).Flush()
	}
	return nil
}

// parseFinish reads `finish [TIME]`.
func parseFinish(h httpcaddyfile.Helper) (caddyhttp.MiddlewareHandler, error) {
	h.Next()
	m := &finishModule{}
	if !h.NextArg() {
		return m, nil
	}
	within, err := caddy.ParseDuration(h.Val())
	if err != nil || within <= 0 || h.NextArg() {
		return nil, h.Errf("write: finish, or finish 10m")
	}
	m.Within = caddy.Duration(within)
	return m, nil
}

var _ caddyhttp.MiddlewareHandler = (*finishModule)(nil)
