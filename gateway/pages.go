package gateway

// This file defines the directive `pages`, which says what a static site answers for a missing
// path. Each try goes through the site's file server, because Caddy's try_files would reveal which
// hidden files exist.

import (
	"maps"
	"net/http"
	"strings"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/caddyconfig/httpcaddyfile"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/honeyant/honeyant/drive/access"
)

// pagesModule stands before a file server.
type pagesModule struct {
	CleanURLs bool   `json:"clean_urls,omitempty"`
	Fallback  string `json:"fallback,omitempty"`  // a page that is sent with status 200
	NotFound  string `json:"not_found,omitempty"` // one with 404
}

// CaddyModule implements caddy.Module.
func (m *pagesModule) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "http.handlers.honeyant_pages", New: func() caddy.Module { return new(pagesModule) }}
}

// ServeHTTP tries the pages in turn. The file server sends nothing before it fails.
func (m *pagesModule) ServeHTTP(w http.ResponseWriter, r *http.Request, next caddyhttp.Handler) error {
	err := next.ServeHTTP(w, r)
	missing := func() bool {
		return statusOf(err) == http.StatusNotFound && (r.Method == http.MethodGet || r.Method == http.MethodHead)
	}
	if missing() && m.CleanURLs && !strings.HasSuffix(r.URL.Path, "/") {
		err = next.ServeHTTP(w, withPath(r, r.URL.Path+".html"))
	}
	if missing() && m.Fallback != "" && takesPage(w, r) {
		err = next.ServeHTTP(w, withPath(r, m.Fallback))
	}
	if missing() && m.NotFound != "" {
		whole := withPath(r, m.NotFound)
		maps.DeleteFunc(whole.Header, func(name string, _ []string) bool { return name == "Range" || strings.HasPrefix(name, "If-") })
		err = next.ServeHTTP(&notFoundWriter{caddyhttp.ResponseWriterWrapper{ResponseWriter: w}}, whole)
	}
	return err
}

// takesPage is false where a page asks for a script or a picture. A route may have such a name too.
func takesPage(w http.ResponseWriter, r *http.Request) bool {
	if !access.IsAsset(r.URL.Path) {
		return true
	}
	w.Header().Add("Vary", "Accept")
	return strings.Contains(r.Header.Get("Accept"), "text/html")
}

func withPath(r *http.Request, path string) *http.Request {
	other := r.Clone(r.Context())
	other.URL.Path, other.URL.RawPath = path, ""
	return other
}

// notFoundWriter sends a file as an error's page.
type notFoundWriter struct {
	caddyhttp.ResponseWriterWrapper
}

// WriteHeader leaves out what would let a browser ask whether the page has changed.
func (w *notFoundWriter) WriteHeader(status int) {
	if status == http.StatusOK {
		status = http.StatusNotFound
		for _, name := range []string{"Etag", "Last-Modified", "Accept-Ranges"} {
			w.Header().Del(name)
		}
	}
	w.ResponseWriter.WriteHeader(status)
}

// parsePages reads `pages { clean_urls; fallback PAGE; not_found PAGE }`.
func parsePages(h httpcaddyfile.Helper) (caddyhttp.MiddlewareHandler, error) {
	h.Next()
	m := &pagesModule{}
	for h.NextBlock(0) {
		var ok bool
		switch h.Val() {
		case "clean_urls":
			m.CleanURLs, ok = true, h.AllArgs()
		case "fallback":
			ok = h.AllArgs(&m.Fallback)
		case "not_found":
			ok = h.AllArgs(&m.NotFound)
		}
		if !ok {
			return nil, h.Err("pages takes the lines clean_urls, fallback /index.html and not_found /404.html")
		}
	}
	return m, nil
}
