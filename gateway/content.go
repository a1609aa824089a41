package gateway

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/caddyconfig/httpcaddyfile"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/honeyant/honeyant/drive/contenttype"
	"github.com/honeyant/honeyant/internal/inflight"
	"github.com/honeyant/honeyant/internal/logcode"
)

// contentTypeModule gives a Content-Type to responses that come without one, and says nosniff
// for them. HEAD and ranges get the same as GET: if it takes the first bytes to tell, they are
// asked for.
type contentTypeModule struct {
	Off      bool `json:"off,omitempty"`
	NoProbe  bool `json:"no_probe,omitempty"` // never ask for the first bytes by a request of its own
	Files    bool `json:"files,omitempty"`    // next is Caddy's file server: its types are the machine's, and look at names alone
	Fallback bool `json:"fallback,omitempty"` // yields to a content_type of the request's route

	log *slog.Logger
}

// Provision takes the logger.
func (m *contentTypeModule) Provision(ctx caddy.Context) error {
	m.log = ctx.Slogger()
	return nil
}

// CaddyModule implements caddy.Module.
func (m *contentTypeModule) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "http.handlers." + contentTypeName, New: func() caddy.Module { return new(contentTypeModule) }}
}

// ServeHTTP completes the response of next.
func (m *contentTypeModule) ServeHTTP(w http.ResponseWriter, r *http.Request, next caddyhttp.Handler) error {
	if !m.Fallback && !m.Files {
		caddyhttp.SetVar(r.Context(), varOwnTypes, true)
	}
	if m.Off {
		return next.ServeHTTP(w, r)
	}
	tw := &typeWriter{ResponseWriterWrapper: caddyhttp.ResponseWriterWrapper{ResponseWriter: w}, r: r, path: r.URL.Path, log: m.log, fallback: m.Fallback,
		files: m.Files && w.Header().Get("Content-Type") == ""}
	if !m.NoProbe && (r.Method == http.MethodHead || r.Header.Get("Range") != "") && r.Header.Get(probeHeader) == "" {
		taken, _ := r.Context().Value(routeGroups).(map[string]struct{})
		probe := r.Clone(context.WithValue(r.Context(), routeGroups, maps.Clone(taken)))
		tw.probe = func() []byte { return firstBytes(probe, next) }
	}
	err := next.ServeHTTP(tw, r)
	if ended := tw.end(); err == nil {
		err = ended
	}
	return err
}

// varOwnTypes is set for requests whose route has a content_type directive.
const varOwnTypes = "honeyant_own_types"

// routeGroups is where Caddy notes the handle blocks that a request has entered. It enters each
// group once, so a probe needs its own copy.
const routeGroups = caddy.CtxKey("route_group")

// probeHeader marks the request for the first bytes, so that it makes none itself.
const probeHeader = "X-Honeyant-Probe"

// firstBytes asks for the first bytes of what r asks for the header or a part of.
func firstBytes(r *http.Request, next caddyhttp.Handler) (first []byte) {
	r.Method = http.MethodGet
	for _, name := range []string{"If-Range", "If-Match", "If-None-Match", "If-Modified-Since", "If-Unmodified-Since"} {
		r.Header.Del(name)
	}
	r.Header.Set("Range", "bytes=0-511")
	r.Header.Set("Accept-Encoding", "identity")
	r.Header.Set(probeHeader, "1")
	r.Body, r.ContentLength = http.NoBody, 0
	p := &probeWriter{header: http.Header{}}
	defer func() {
		// A proxy whose writer says that it has enough ends with http.ErrAbortHandler.
		if v := recover(); v != nil {
			if err, ok := v.(error); !ok || !errors.Is(err, http.ErrAbortHandler) || !p.full() {
				panic(v)
			}
			first = p.body
		}
	}()
	if err := next.ServeHTTP(p, r); err != nil && !p.full() {
		return nil
	}
	if p.status != http.StatusOK && p.status != http.StatusPartialContent && p.status != 0 {
		return nil
	}
	return p.body
}

// probeWriter keeps the first bytes of a response.
type probeWriter struct {
	header http.Header
	status int
	body   []byte
}

var errEnough = errors.New("the first bytes are enough")

func (p *probeWriter) full() bool          { return len(p.body) >= contenttype.SniffBytes }
func (p *probeWriter) Header() http.Header { return p.header }
func (p *probeWriter) WriteHeader(status int) {
	if p.status == 0 && status >= 200 {
		p.status = status
	}
}

func (p *probeWriter) Write(b []byte) (int, error) {
	p.WriteHeader(http.StatusOK)
	n := min(len(b), contenttype.SniffBytes-len(p.body))
	p.body = append(p.body, b[:n]...)
	if n < len(b) {
		return n, errEnough
	}
	return n, nil
}

// typeWriter holds the header back until the type is known.
type typeWriter struct {
	caddyhttp.ResponseWriterWrapper
	r        *http.Request
	path     string
	log      *slog.Logger
	files    bool // a type that is there says only what the machine thinks of the name
	fallback bool
	probe    func() []byte // nil: the body itself shows its first bytes

	named  string // the type for text that the name says; the bytes must agree
	status int    // held back, 0 if none
	sent   bool   // the header went out
	held   []byte // the first bytes, held back with it
}

// WriteHeader sends the header, or holds it back until there are bytes to look at.
func (w *typeWriter) WriteHeader(status int) {
	if w.sent || w.status != 0 {
		return
	}
	if status < 200 && status != http.StatusSwitchingProtocols {
		w.ResponseWriter.WriteHeader(status)
		return
	}
	w.status = status
	h := w.Header()
	if w.files {
		w.forget()
		w.redirect()
	}
	switch {
	case h.Get("Content-Type") != "":
		w.note(contenttype.FromOrigin)
	case w.fallback && caddyhttp.GetVar(w.r.Context(), varOwnTypes) != nil:
	case status == http.StatusSwitchingProtocols, status == http.StatusNoContent, status == http.StatusNotModified, h.Get("Content-Length") == "0":
		w.note(contenttype.FromNothing)
	default:
		t, ok := w.named, w.named != ""
		if !ok {
			t, ok = contenttype.ByName(w.path, h.Get("Content-Disposition"))
		}
		if ok && status < 300 {
			if !contenttype.IsText(t) {
				w.give(t, contenttype.FromExt)
				break
			}
			w.named = t
		}
		if w.r.Method != http.MethodHead && (w.probe == nil || status != http.StatusPartialContent) {
			return // until the first bytes
		}
		var first []byte
		if w.probe != nil && status < 300 {
			first = w.probe()
		}
		w.judge(first, "")
	}
	w.send()
}

// forget takes the type of a file away, which then gets one as if it had come without. What a
// directory shows, its index or a list, has no name here: its type is taken for that of the name.
func (w *typeWriter) forget() {
	t := w.Header().Get("Content-Type")
	if t == "" || w.status != http.StatusOK && w.status != http.StatusPartialContent || strings.HasPrefix(t, "multipart/") {
		return
	}
	if strings.HasSuffix(w.path, "/") {
		w.named = t
	}
	w.Header().Del("Content-Type")
}

// redirect writes the place to which Caddy's file server leads, the directory with its slash or the
// file without, as a URL: names may have ?, # and % in them.
func (w *typeWriter) redirect() {
	whole, ok := w.r.Context().Value(caddyhttp.OriginalRequestCtxKey).(http.Request)
	if !ok || w.status != http.StatusPermanentRedirect {
		return
	}
	name, slash := strings.CutSuffix(whole.URL.Path, "/")
	to := url.URL{Path: "/" + strings.TrimLeft(name, "/"), RawQuery: whole.URL.RawQuery}
	if !slash {
		to.Path += "/"
	}
	w.Header().Set("Location", to.String())
}

// judge gives a type by the name and the first bytes.
func (w *typeWriter) judge(first []byte, encoding string) {
	if w.named != "" {
		w.give(contenttype.Check(w.named, first, encoding))
	} else if t, ok := contenttype.BySniff(first, encoding); ok {
		w.give(t, contenttype.FromSniff)
	} else {
		w.give(contenttype.Default, contenttype.FromDefault)
	}
}

func (w *typeWriter) give(t string, from contenttype.Source) {
	h := w.Header()
	h.Set("Content-Type", t)
	if h.Get("X-Content-Type-Options") == "" {
		h.Set("X-Content-Type-Options", "nosniff")
	}
	w.log.DebugContext(w.r.Context(), "a missing Content-Type was completed", "code", string(logcode.TypeCompleted), "type", t, "ct_source", string(from), "path", w.path)
	w.note(from)
}

func (w *typeWriter) note(from contenttype.Source) {
	if req := inflight.From(w.r.Context()); req != nil {
		req.Note(func(f *inflight.Facts) {
			if f.TypeSource == "" || from != contenttype.FromOrigin { // else a handler nearer to the source knows it better
				f.TypeSource = string(from)
			}
		})
	}
}

func (w *typeWriter) send() {
	w.sent = true
	w.ResponseWriter.WriteHeader(w.status)
}

// release decides by what is held and sends it.
func (w *typeWriter) release() error {
	h := w.Header()
	switch {
	case h.Get("Content-Type") != "":
		w.note(contenttype.FromOrigin)
	case len(w.held) == 0:
		w.note(contenttype.FromNothing)
	default:
		first := w.held
		if w.status == http.StatusPartialContent && !strings.HasPrefix(h.Get("Content-Range"), "bytes 0-") {
			first = nil // they are from the middle
		}
		w.judge(first, h.Get("Content-Encoding"))
	}
	w.send()
	if len(w.held) == 0 {
		return nil
	}
	held := w.held
	w.held = nil
	_, err := w.ResponseWriter.Write(held)
	return err
}

// enoughToTell is how many bytes are waited for. More are looked at if they are there, but a
// slow response should not wait for all of SniffBytes.
const enoughToTell = 64

// Write sends, holding back the first bytes if they are needed.
func (w *typeWriter) Write(p []byte) (int, error) {
	if !w.sent {
		w.WriteHeader(http.StatusOK)
	}
	if w.sent {
		return w.ResponseWriter.Write(p)
	}
	w.held = append(w.held, p...)
	if len(w.held) < enoughToTell {
		return len(p), nil
	}
	return len(p), w.release()
}

// ReadFrom sends all of r; what is held back first goes through Write.
func (w *typeWriter) ReadFrom(r io.Reader) (int64, error) {
	var total int64
	if !w.sent {
		w.WriteHeader(http.StatusOK)
	}
	if !w.sent {
		n, err := io.Copy(writeOnly{w}, io.LimitReader(r, contenttype.SniffBytes))
		total += n
		if err == nil {
			err = w.end()
		}
		if err != nil {
			return total, err
		}
	}
	n, err := w.ResponseWriterWrapper.ReadFrom(r)
	return total + n, err
}

type writeOnly struct{ io.Writer }

// FlushError sends what is held back: a stream is not kept waiting for its 512th byte, only for
// its first.
func (w *typeWriter) FlushError() error {
	if !w.sent && w.status != 0 && len(w.held) == 0 {
		return nil
	}
	if err := w.end(); err != nil {
		return err
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// end sends what is still held back.
func (w *typeWriter) end() error {
	if w.sent || w.status == 0 {
		return nil
	}
	return w.release()
}

// parseContentType reads `content_type [off] [no_probe]`.
func parseContentType(h httpcaddyfile.Helper) (caddyhttp.MiddlewareHandler, error) {
	h.Next()
	m := &contentTypeModule{}
	for h.NextArg() {
		switch h.Val() {
		case "off":
			m.Off = true
		case "no_probe":
			m.NoProbe = true
		default:
			return nil, h.Errf("content_type takes off and no_probe, not %q", h.Val())
		}
	}
	return m, nil
}

var (
	_ caddy.Provisioner           = (*contentTypeModule)(nil)
	_ caddyhttp.MiddlewareHandler = (*contentTypeModule)(nil)
)
