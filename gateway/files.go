package gateway

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"
	"golang.org/x/text/unicode/norm"

	"github.com/honeyant/honeyant/drive/access"
)

const filesName = "honeyant_files"

// filesModule stands before Caddy's file server. It gives it only what visitors may see, and leads
// it to the right file: the name in the Unicode form that exists, and no precompressed copy of an
// older version. Its settings repeat those of the file server.
type filesModule struct {
	FS            string              `json:"fs,omitempty"`
	Root          string              `json:"root,omitempty"`
	IndexNames    []string            `json:"index_names,omitempty"`
	Precompressed map[string]any      `json:"precompressed,omitempty"`
	Users         []string            `json:"users,omitempty"` // the files of the configuration's other doors
	Vars          map[string][]string `json:"vars,omitempty"`  // ignored; version 0.4.0 wrote it

	systems caddy.FileSystems
	local   fs.FS // Caddy's own, of this machine
	visitor access.Visitor
}

// suffixes are those of precompressed files, by encoding.
var suffixes = map[string]string{"gzip": ".gz", "br": ".br", "zstd": ".zst"}

// CaddyModule implements caddy.Module.
func (m *filesModule) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "http.handlers." + filesName, New: func() caddy.Module { return new(filesModule) }}
}

// Provision applies the file server's defaults.
func (m *filesModule) Provision(ctx caddy.Context) error {
	m.systems, m.FS, m.Root = ctx.FileSystems(), cmp.Or(m.FS, "{http.vars.fs}"), cmp.Or(m.Root, "{http.vars.root}")
	m.local = new(caddy.Context).FileSystems().Default()
	protectKeys(ctx)
	for _, file := range m.Users {
		m.visitor.Others = append(m.visitor.Others, openUsers(file))
	}
	if m.IndexNames == nil {
		m.IndexNames = []string{"index.html", "index.txt"}
	}
	return nil
}

// ServeHTTP corrects the path and the accepted encodings.
func (m *filesModule) ServeHTTP(w http.ResponseWriter, r *http.Request, next caddyhttp.Handler) error {
	repl := r.Context().Value(caddy.ReplacerCtxKey).(*caddy.Replacer)
	files, ok := m.systems.Get(repl.ReplaceAll(m.FS, ""))
	if !ok {
		return caddyhttp.Error(http.StatusNotFound, errors.New("filesystem not found"))
	}
	site := &access.Site{Context: r.Context(), Root: cmp.Or(repl.ReplaceAll(m.Root, "."), "."), Visitor: m.visitor}
	if files != m.local {
		site.Files = files
	}
	defer site.Close()
	answersWithFile(r)
	if err := access.Mounted(site.Root); err != nil { // 404 would tell caches that the site is gone
		return caddyhttp.Error(http.StatusServiceUnavailable, err)
	}
	rules := &denials{top: access.FilesOf(r.Context(), site.Root), request: r}
	if site.Files == nil && r.Context().Value(judgedKey{}) == nil {
		site.Denies = rules.denies
		if rules.denies(sitePath(r)) {
			return rules.refusal
		}
	}
	steady := &steadyFiles{FS: site}
	defer steady.close()
	stat := func(path string) (fs.FileInfo, error) {
		return fs.Stat(steady, strings.TrimSuffix(caddyhttp.SanitizedPathJoin(site.Root, path), "/"))
	}
	if path := storedForm(stat, r.URL.Path); path != r.URL.Path {
		// A redirect, so that rules which guard the stored name also apply to this request.
		if whole, ok := r.Context().Value(caddyhttp.OriginalRequestCtxKey).(http.Request); ok {
			if prefix, ok := strings.CutSuffix(whole.URL.Path, r.URL.Path); ok {
				to := url.URL{Path: "/" + strings.TrimLeft(prefix+path, "/"), RawQuery: whole.URL.RawQuery}
				http.Redirect(w, r, to.String(), http.StatusTemporaryRedirect)
				return nil
			}
		}
	}
	if accepted := r.Header.Get("Accept-Encoding"); accepted != "" && len(m.Precompressed) > 0 {
		r = r.WithContext(r.Context())
		r.Header = maps.Clone(r.Header)
		r.Header.Set("Accept-Encoding", m.fresh(stat, r.URL.Path, accepted))
	}
	revalidate(w, r)
	err := serveFiles(w, r, m.systems, steady, next)
	if steady.failed.Load() {
		panic(http.ErrAbortHandler) // a compressed response has no length and would look complete
	}
	if err != nil && rules.refusal != nil {
		return rules.refusal
	}
	if fault := cmp.Or(steady.fault, site.NotOwn); err != nil && fault != nil { // it says 400, or 404 for an index
		return caddyhttp.Error(http.StatusServiceUnavailable, fault)
	}
	if h, ok := errors.AsType[caddyhttp.HandlerError](err); ok && h.StatusCode == http.StatusNotFound && site.LedOut != nil {
		return caddyhttp.Error(http.StatusNotFound, site.LedOut)
	}
	return err
}

type statFunc func(path string) (fs.FileInfo, error)

// storedForm returns the composed or decomposed form of path if only that exists.
func storedForm(stat statFunc, path string) string {
	composed, decomposed := norm.NFC.String(path), norm.NFD.String(path)
	if composed != decomposed {
		for _, form := range []string{path, composed, decomposed} {
			if _, err := stat(form); !errors.Is(err, fs.ErrNotExist) {
				return form
			}
		}
	}
	return path
}

// fresh removes the encodings whose precompressed copy is older than the file.
func (m *filesModule) fresh(stat statFunc, path, accepted string) string {
	file, err := stat(path)
	if err != nil {
		return accepted
	}
	for _, index := range m.IndexNames {
		if !file.IsDir() {
			break
		}
		if info, err := stat(path + "/" + index); err == nil {
			file, path = info, path+"/"+index
		}
	}
	return strings.Join(slices.DeleteFunc(strings.Split(accepted, ","), func(item string) bool {
		name, _, _ := strings.Cut(item, ";")
		suffix, known := suffixes[strings.ToLower(strings.TrimSpace(name))]
		if !known {
			return false
		}
		packed, err := stat(strings.TrimSuffix(path, "/") + suffix)
		// Some compressors copy the file's time without its fraction.
		return err == nil && packed.ModTime().Before(file.ModTime()) && !packed.ModTime().Equal(file.ModTime().Truncate(time.Second))
	}), ",")
}
