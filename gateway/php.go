package gateway

// The directive `php` runs a site's scripts in the machine's FPM, and leaves its other files to the
// file server. Only a script that exists and that a visitor may see is run. PHP never calls fsync,
// so no answer that may acknowledge a change leaves before that change is durable.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/caddyconfig/httpcaddyfile"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/gateway/php"
	"github.com/honeyant/honeyant/gateway/upstream"
	"github.com/honeyant/honeyant/internal/host/phpfpm"
	"github.com/honeyant/honeyant/internal/inflight"
	"github.com/honeyant/honeyant/internal/parse"
)

const (
	phpName     = "honeyant_php"
	hidePHPName = "honeyant_hide_php"
)

// phpModule serves the PHP application in a directory.
type phpModule struct {
	Root string `json:"root"`
	FPM  string `json:"fpm,omitempty"` // a socket's path, or HOST:PORT; default: this machine's

	// Uploads replaces PHP's limits, in bytes. FPM keeps them for a worker's later requests.
	Uploads int64 `json:"uploads,omitempty"`

	shared   *shared
	dir      *served.Dir
	sessions *php.Sessions
	unasked  sync.Once // for the log, when FPM does not tell its settings
	log      *slog.Logger
}

// CaddyModule implements caddy.Module.
func (m *phpModule) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "http.handlers." + phpName, New: func() caddy.Module { return &phpModule{shared: m.shared} }}
}

// Provision needs no FPM: that may be installed or restarted at any time.
func (m *phpModule) Provision(ctx caddy.Context) error {
	protectKeys(ctx)
	m.dir = served.New(filepath.Clean(m.Root))
	m.sessions = php.NewSessions(filepath.Clean(m.Root))
	m.log = ctx.Slogger()
	context.AfterFunc(ctx, door.KeepRoom())
	return nil
}

// ServeHTTP runs the script that a request names, or passes it on.
func (m *phpModule) ServeHTTP(w http.ResponseWriter, r *http.Request, next caddyhttp.Handler) error {
	if strings.Contains(r.URL.Path, "\x00") {
		return caddyhttp.Error(http.StatusBadRequest, errors.New("the path has a zero byte"))
	}
	ctx, end := withoutVisitor(r.Context())
	defer end()
	view, err := m.dir.View(ctx, access.Visitor{ReadOnly: true})
	if err != nil {
		return caddyhttp.Error(http.StatusServiceUnavailable, err)
	}
	defer view.Close()
	s, err := findScript(view, r.URL.Path)
	if s.file != "" && access.Earlier(ctx, view, served.Local(r.URL.Path)) != "" {
		s = script{} // the file server has it
	}
	if err == nil {
		s, err = allowed(r, view, s)
	}
	switch {
	case errors.Is(err, access.ErrLeadsOut):
		return caddyhttp.Error(http.StatusNotFound, access.LeadsOut(ctx))
	case err != nil:
		return err
	case s.file == "":
		view.Close() // a long download needs no place in the directory
		judged := context.WithValue(r.Context(), judgedKey{}, true)
		return next.ServeHTTP(w, r.WithContext(access.HidePHP(judged, access.Application)))
	case s.needsSlash && isSafe(r.Method):
		to := url.URL{Path: strings.TrimSuffix(s.name, indexScript), RawQuery: r.URL.RawQuery}
		http.Redirect(w, r, to.String(), http.StatusPermanentRedirect)
		return nil
	}
	top, err := view.OpenDir(".")
	if err != nil {
		return caddyhttp.Error(http.StatusServiceUnavailable, err)
	}
	defer top.Close()
	view.Close() // scripts that wait for a database must leave places for static files
	sent := func() { context.AfterFunc(r.Context(), end) }
	return m.run(w, r.WithContext(ctx), phpCall{script: s, top: top, sent: sent, end: end})
}

// withoutVisitor returns a context that only the gateway ends. WordPress starts its scheduled work
// by a request to itself, and leaves without the answer.
func withoutVisitor(visit context.Context) (context.Context, context.CancelFunc) {
	ctx, end := context.WithCancel(context.WithoutCancel(visit))
	if req := inflight.From(visit); req != nil {
		req.OnKill(end)
	}
	return ctx, end
}

func isSafe(method string) bool {
	return method == http.MethodGet || method == http.MethodHead || method == http.MethodOptions
}

// phpCall is a script on its way to FPM.
type phpCall struct {
	script
	top  *os.File // the site's directory
	sent func()   // lets the call end with its visitor
	end  func()
}

func (m *phpModule) run(w http.ResponseWriter, r *http.Request, c phpCall) error {
	address, err := phpfpm.Reach(r.Context(), m.FPM)
	if err != nil {
		return caddyhttp.Error(http.StatusServiceUnavailable, err)
	}
	out, err := withLength(r)
	if err == nil {
		err = keepReading(w, out)
	}
	if err != nil {
		return err
	}
	params, err := cgiParams(r, c.top.Name(), c.script, out.ContentLength)
	if err != nil {
		return err
	}
	mark, err := door.Mark(c.top)
	var settings []string
	if err == nil && mark != "" {
		settings, err = m.sessionSettings(r.Context(), c.top, address)
	}
	if err != nil {
		return caddyhttp.Error(cmp.Or(statusOfOrigin(err), http.StatusServiceUnavailable), err)
	}
	if m.Uploads > 0 {
		settings = append(settings, fmt.Sprint("upload_max_filesize=", m.Uploads), fmt.Sprint("post_max_size=", m.Uploads))
	}
	if len(settings) > 0 {
		params["PHP_VALUE"] = strings.Join(settings, "\n")
	}
	call := &php.Request{
		Params: params,
		Dial:   m.dialer(address),
		Stderr: func(text string) { m.log.Warn("PHP complains", "script", c.file, "text", text) },
		Sent:   c.sent,
	}
	out.URL = &url.URL{Host: address}
	transport := upstream.Transport{Log: m.log, Each: keepHeader, Base: call}
	resp, err := transport.RoundTrip(out)
	if err != nil {
		return err
	}
	resp.Body = readAhead(resp.Body, c.end)
	defer resp.Body.Close()
	if call.NoScript { // it exists, and a 404 would count as a site that works
		return caddyhttp.Error(http.StatusServiceUnavailable, errors.New("PHP-FPM cannot reach the script; check the owner and mode of its directories"))
	}
	// Applications also change things by a link, and then redirect.
	redirects := resp.StatusCode/100 == 3 && resp.StatusCode != http.StatusNotModified
	if isSafe(r.Method) && !redirects {
		mark = ""
	}
	return relay(w, resp, func() error { return door.SyncSince(c.top, mark) })
}

func (m *phpModule) dialer(address string) func(context.Context) (net.Conn, error) {
	dial := upstream.Dialer(m.shared.ledger, inflight.Defaults(), new(net.Dialer).DialContext)
	return func(ctx context.Context) (net.Conn, error) { return dial(ctx, phpfpm.Network(address), address) }
}

// parsePHP reads `php DIRECTORY [FPM] { uploads BYTES }`.
func parsePHP(h httpcaddyfile.Helper) ([]httpcaddyfile.ConfigValue, error) {
	h.Next()
	words := h.RemainingArgs()
	if len(words) < 1 || len(words) > 2 {
		return nil, h.Err("write: php /srv/colony/www, and after it FPM's socket if that is not the usual one")
	}
	m := &phpModule{Root: words[0]}
	if len(words) == 2 {
		m.FPM = words[1]
	}
	for h.NextBlock(0) {
		var size string
		known := h.Val() == "uploads" && h.AllArgs(&size)
		read, err := parse.ReadSize(size)
		if !known || err != nil {
			return nil, h.Err("php takes only a line such as: uploads 100MiB")
		}
		m.Uploads = read.Bytes
	}
	return h.NewRoute(nil, m), nil
}

// hidePHPModule keeps the file server behind it from serving PHP source.
type hidePHPModule struct {
	Application bool `json:"application,omitempty"` // the site runs that source
}

// CaddyModule implements caddy.Module.
func (hidePHPModule) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "http.handlers." + hidePHPName, New: func() caddy.Module { return new(hidePHPModule) }}
}

// ServeHTTP marks the request.
func (m hidePHPModule) ServeHTTP(w http.ResponseWriter, r *http.Request, next caddyhttp.Handler) error {
	kind := access.Static
	if m.Application {
		kind = access.Application
	}
	return next.ServeHTTP(w, r.WithContext(access.HidePHP(r.Context(), kind)))
}

// parseHidePHP reads `hide_php [application]`.
func parseHidePHP(h httpcaddyfile.Helper) (caddyhttp.MiddlewareHandler, error) {
	h.Next()
	words := h.RemainingArgs()
	if len(words) > 1 || len(words) == 1 && words[0] != "application" {
		return nil, h.ArgErr()
	}
	return hidePHPModule{Application: len(words) == 1}, nil
}
