package gateway

import (
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/caddyconfig/httpcaddyfile"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/gateway/httpserver"
	"github.com/honeyant/honeyant/internal/inflight"
)

// errorTextModule gives errors a body. It stands last among the routes for errors, so that a site's
// own pages come first.
type errorTextModule struct{}

// The variables of a request that failed, for a site's own pages: {vars.gateway_request}.
const (
	varRequest = "gateway_request" // its number
	varCode    = "gateway_code"    // of the log
)

// CaddyModule implements caddy.Module.
func (errorTextModule) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "http.handlers." + errorTextName, New: func() caddy.Module { return new(errorTextModule) }}
}

// ServeHTTP answers with the error that led here.
func (errorTextModule) ServeHTTP(w http.ResponseWriter, r *http.Request, _ caddyhttp.Handler) error {
	err, _ := r.Context().Value(caddyhttp.ErrorCtxKey).(error)
	e := pageError{Status: http.StatusInternalServerError}
	var h caddyhttp.HandlerError
	if errors.As(err, &h) && h.StatusCode >= http.StatusBadRequest {
		e.Status = h.StatusCode
	}
	cause := strings.ReplaceAll(access.Cause(err), "\n", " ") // a folder's name must not become advice
	e.Cause = strings.Join(append([]string{cause}, access.Advice(err)...), "\n")
	e.Request, _ = caddyhttp.GetVar(r.Context(), varRequest).(string)
	e.Code, _ = caddyhttp.GetVar(r.Context(), varCode).(string)
	// The request has left the ledger: nothing else bounds who does not take its answer.
	if err := http.NewResponseController(w).SetWriteDeadline(time.Now().Add(inflight.Defaults().ClientSendIdle)); err != nil && !errors.Is(err, http.ErrNotSupported) {
		return err
	}
	if err := writeErrorPage(w, r, e); err != nil {
		return nil // the client is gone
	}
	if r.ProtoMajor > 1 && r.Body != nil && r.Body != http.NoBody {
		httpserver.Hear(w, r.Body)
	}
	return nil
}

// parseErrorText reads `error_text`, for the routes of handle_errors in other builds of Caddy.
func parseErrorText(h httpcaddyfile.Helper) (caddyhttp.MiddlewareHandler, error) {
	h.Next()
	if h.NextArg() {
		return nil, h.ArgErr()
	}
	return errorTextModule{}, nil
}

var _ caddyhttp.MiddlewareHandler = errorTextModule{}
