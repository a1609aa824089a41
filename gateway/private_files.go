// This file defines the directives `publish`, which serves files that a site would hide, and
// `app_dir`, which lets an application's symlinks lead anywhere in its directory. Both only mark a
// request; package access decides.

package gateway

import (
	"io/fs"
	"net/http"
	"slices"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/caddyconfig/httpcaddyfile"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/honeyant/honeyant/drive/access"
)

type publishModule struct {
	Paths []string `json:"paths"` // in the site
}

// CaddyModule implements caddy.Module.
func (m *publishModule) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "http.handlers.honeyant_publish", New: func() caddy.Module { return new(publishModule) }}
}

// ServeHTTP marks the request.
func (m *publishModule) ServeHTTP(w http.ResponseWriter, r *http.Request, next caddyhttp.Handler) error {
	return next.ServeHTTP(w, r.WithContext(access.Publish(r.Context(), m.Paths)))
}

// parsePublish reads `publish PATH...`. To Caddy, a leading slash would begin a matcher.
func parsePublish(h httpcaddyfile.Helper) (caddyhttp.MiddlewareHandler, error) {
	h.Next()
	paths := h.RemainingArgs()
	if len(paths) == 0 || slices.ContainsFunc(paths, func(p string) bool { return !fs.ValidPath(p) }) {
		return nil, h.Err("write paths in the site without a slash at either end, such as: publish downloads")
	}
	return &publishModule{Paths: paths}, nil
}

// hidePrivateModule asks for the default. Configurations that were written for 0.8.0 have it.
type hidePrivateModule struct{}

// CaddyModule implements caddy.Module.
func (hidePrivateModule) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "http.handlers.honeyant_hide_private", New: func() caddy.Module { return new(hidePrivateModule) }}
}

// ServeHTTP passes the request on.
func (hidePrivateModule) ServeHTTP(w http.ResponseWriter, r *http.Request, next caddyhttp.Handler) error {
	return next.ServeHTTP(w, r)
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
