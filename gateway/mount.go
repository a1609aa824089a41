package gateway

import (
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/url"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/caddyconfig"
	"github.com/caddyserver/caddy/v2/caddyconfig/caddyfile"
	"github.com/caddyserver/caddy/v2/caddyconfig/httpcaddyfile"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp/reverseproxy"

	"github.com/honeyant/honeyant/internal/inflight"
	"github.com/honeyant/honeyant/internal/logcode"
)

// mountModule maps a tree of paths onto a tree of an origin, and Location and Set-Cookie back.
// The proxy follows it.
type mountModule struct {
	From string `json:"from"`
	To   string `json:"to"`

	paths PathMap
	log   *slog.Logger
}

// CaddyModule implements caddy.Module.
func (m *mountModule) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "http.handlers." + mountName, New: func() caddy.Module { return new(mountModule) }}
}

// Provision reads the two sides.
func (m *mountModule) Provision(ctx caddy.Context) (err error) {
	m.log = ctx.Slogger()
	m.paths, err = ParsePathMap(m.From, m.To)
	return err
}

// ServeHTTP maps a request and its response.
func (m *mountModule) ServeHTTP(w http.ResponseWriter, r *http.Request, next caddyhttp.Handler) error {
	p, raw, ok := m.paths.Request(r.URL.Path, r.URL.RawPath)
	if !ok {
		return caddyhttp.Error(http.StatusNotFound, nil)
	}
	if r.URL.Path+"/" == m.paths.From { // relative links of the page would lead out of the tree
		to := url.URL{Path: m.paths.From, RawQuery: r.URL.RawQuery}
		status := http.StatusPermanentRedirect
		if r.Method == http.MethodGet || r.Method == http.MethodHead {
			status = http.StatusMovedPermanently
		}
		http.Redirect(w, r, to.String(), status)
		return nil
	}
	paths := m.paths.At(r.Host)
	if place := r.Header.Get("Destination"); place != "" {
		mapped, ok := paths.Destination(place)
		if !ok {
			return caddyhttp.Error(http.StatusBadGateway, errors.New("the Destination is not below "+m.From))
		}
		r.Header.Set("Destination", mapped)
	}
	if conditions := r.Header.Get("If"); conditions != "" {
		r.Header.Set("If", paths.If(conditions))
	}
	if req := inflight.From(r.Context()); req != nil {
		req.SetRoute("mount "+m.From, req.Limits())
	}
	r.URL.Path, r.URL.RawPath = p, raw
	return next.ServeHTTP(&mountWriter{ResponseWriterWrapper: &caddyhttp.ResponseWriterWrapper{ResponseWriter: w}, m: m, paths: paths}, r)
}

// mountWriter maps a response's header back.
type mountWriter struct {
	*caddyhttp.ResponseWriterWrapper
	m     *mountModule
	paths PathMap
	done  bool
}

// WriteHeader maps and sends the header.
func (w *mountWriter) WriteHeader(status int) {
	if !w.done {
		w.done = status >= 200 // early hints have links too
		was := w.Header().Get("Location")
		foreign := w.paths.Header(w.Header())
		switch {
		case foreign:
			w.m.log.Debug("the origin sent a Location that no mount maps back", "code", string(logcode.MountForeign), "mount", w.m.From)
		case was != w.Header().Get("Location"):
			w.m.log.Debug("a Location was mapped back", "code", string(logcode.MountRewrote), "mount", w.m.From)
		}
	}
	w.ResponseWriter.WriteHeader(status)
}

// Write sends a piece of the body.
func (w *mountWriter) Write(p []byte) (int, error) {
	if !w.done {
		w.WriteHeader(http.StatusOK)
	}
	return w.ResponseWriter.Write(p)
}

// parseMount reads `mount /x/* https://host/y/* { ... }`; in the block is what reverse_proxy has.
func parseMount(h httpcaddyfile.Helper) ([]httpcaddyfile.ConfigValue, error) {
	h.Next()
	word := h.Token()
	m := &mountModule{}
	if !h.Args(&m.From, &m.To) || h.NextArg() {
		return nil, h.Errf("write: mount /x/* https://host/y/*")
	}
	paths, err := ParsePathMap(m.From, m.To)
	if err != nil {
		return nil, h.Err(err.Error())
	}
	m.From = paths.From
	say := func(line int, words ...string) (tokens []caddyfile.Token) {
		for _, text := range words {
			t := word
			t.Text, t.Line = text, word.Line+line
			tokens = append(tokens, t)
		}
		return tokens
	}
	// The lines of the block keep their own numbers; what is added stands around them.
	tokens := say(-1, "reverse_proxy", paths.To.Scheme+"://"+paths.To.Host, "{")
	tokens = append(tokens, say(0, "header_up", "Host", paths.To.Host)...)
	for h.NextBlock(0) {
		tokens = append(tokens, h.NextSegment()...)
	}
	tokens = append(tokens, say(max(h.Line()-word.Line, 0)+1, "}")...)
	proxy := new(reverseproxy.Handler)
	if err := proxy.UnmarshalCaddyfile(caddyfile.NewDispenser(tokens)); err != nil {
		return nil, err
	}
	if err := proxy.FinalizeUnmarshalCaddyfile(h); err != nil {
		return nil, err
	}
	sub := &caddyhttp.Subroute{Routes: caddyhttp.RouteList{{HandlersRaw: []json.RawMessage{
		caddyconfig.JSONModuleObject(m, "handler", mountName, nil),
		caddyconfig.JSONModuleObject(proxy, "handler", "reverse_proxy", nil),
	}}}}
	match := caddy.ModuleMap{"path": h.JSON(caddyhttp.MatchPath{m.From + "*"})}
	if m.From != "/" {
		match["path"] = h.JSON(caddyhttp.MatchPath{m.From + "*", m.From[:len(m.From)-1]})
	}
	return h.NewRoute(match, sub), nil
}

var (
	_ caddy.Provisioner           = (*mountModule)(nil)
	_ caddyhttp.MiddlewareHandler = (*mountModule)(nil)
)
