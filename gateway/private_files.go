// The directive `hide_private` keeps private files from visitors. `app_dir` lets the symlinks of an
// application lead anywhere in its directory.
//
// Invariant: both only mark a request. Package access decides, for every file server behind them.

package gateway

import (
	"net/http"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/caddyconfig/httpcaddyfile"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/honeyant/honeyant/gateway/internal/access"
)

type hidePrivateModule struct{}

// CaddyModule implements caddy.Module.
func (hidePrivateModule) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "http.handlers.honeyant_hide_private", New: func() caddy.Module { return new(hidePrivateModule) }}
}

// ServeHTTP marks the request.
func (hidePrivateModule) ServeHTTP(w http.ResponseWriter, r *http.Request, next caddyhttp.Handler) error {
	return next.ServeHTTP(w, r.WithContext(access.HidePrivate(r.Context())))
}

// parseHidePrivate reads `hide_private`.
func parseHidePrivate(h httpcaddyfile.Helper) (caddyhttp.MiddlewareHandler, error) {
	h.Next()
	if h.NextArg() {
		return nil, h.ArgErr()
	}
	return hidePrivateModule{}, nil
}

type appDirModule struct {
	Dir string `json:"dir"` // a real path
}

// CaddyModule implements caddy.Module.
func (m *appDirModule) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "http.handlers.honeyant_app_dir", New: func() caddy.Module { return new(appDirModule) }}
}

// ServeHTTP marks the request.
func (m *appDirModule) ServeHTTP(w http.ResponseWriter, r *http.Request, next caddyhttp.Handler) error {
	return next.ServeHTTP(w, r.WithContext(access.InApp(r.Context(), m.Dir)))
}

// parseAppDir reads `app_dir * DIRECTORY`, which the gateway writes into an application's sites.
func parseAppDir(h httpcaddyfile.Helper) (caddyhttp.MiddlewareHandler, error) {
	h.Next()
	m := &appDirModule{}
	if !h.AllArgs(&m.Dir) {
		return nil, h.ArgErr()
	}
	return m, nil
}
