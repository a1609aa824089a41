package gateway

import (
	"io/fs"
	"net/http"
	"path/filepath"
	"strconv"
	"sync/atomic"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/caddyconfig/httpcaddyfile"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"
	"github.com/caddyserver/certmagic"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/users"
)

const exposeName = "honeyant_expose"

// exposeModule lets the doors behind it serve what they otherwise refuse.
type exposeModule struct{ access.Expose }

// CaddyModule is Caddy's.
func (exposeModule) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "http.handlers." + exposeName, New: func() caddy.Module { return new(exposeModule) }}
}

// ServeHTTP adds to what the request's route exposes.
func (m exposeModule) ServeHTTP(w http.ResponseWriter, r *http.Request, next caddyhttp.Handler) error {
	e := access.Exposed(r.Context())
	e = access.Expose{Snapshots: e.Snapshots || m.Snapshots, Symlinks: e.Symlinks || m.Symlinks, Others: e.Others || m.Others, PHP: e.PHP || m.PHP}
	return next.ServeHTTP(w, r.WithContext(access.WithExpose(r.Context(), e)))
}

// parseExpose reads `expose snapshots symlinks`.
func parseExpose(h httpcaddyfile.Helper) (caddyhttp.MiddlewareHandler, error) {
	h.Next()
	m, words := &exposeModule{}, h.RemainingArgs()
	if len(words) == 0 {
		return nil, h.Err("write: expose snapshots, expose symlinks, or both words")
	}
	if err := m.Add(words...); err != nil {
		return nil, h.WrapErr(err)
	}
	return m, nil
}

// requestFiles is the placeholder by which Caddy's file server finds the files of one request.
const requestFiles = "honeyant.fs"

var lastFiles atomic.Uint64

// serveFiles calls a file server with files that only this request has.
func serveFiles(w http.ResponseWriter, r *http.Request, systems caddy.FileSystems, files fs.FS, server caddyhttp.Handler) error {
	name := requestFiles + strconv.FormatUint(lastFiles.Add(1), 10)
	systems.Register(name, files)
	defer systems.Unregister(name)
	r.Context().Value(caddy.ReplacerCtxKey).(*caddy.Replacer).Set(requestFiles, name)
	return server.ServeHTTP(w, r)
}

// keysIn returns the parts of Caddy's storage that hold keys. The rest may be a served directory.
func keysIn(storage string) (dirs []string) {
	for _, name := range []string{"acme", "certificates", "ech", "pki", "sftp", "stek"} {
		dirs = append(dirs, filepath.Join(storage, name))
	}
	return dirs
}

// protectKeys keeps the storage of a configuration, and the usual places, from all doors.
func protectKeys(ctx caddy.Context) {
	if local, ok := ctx.Storage().(*certmagic.FileStorage); ok {
		access.Protect(keysIn(local.Path)...)
	}
	access.Protect(keysIn(caddy.AppDataDir())...)
	access.Protect(caddy.ConfigAutosavePath, filepath.Dir(DefaultSocket))
	access.ProtectInVolume(keysIn(DefaultStorage)...)
	openUsers("")
}

// openUsers returns a users file, which no door serves from then on.
func openUsers(configured string) *users.File {
	f := users.Open(usersFile(configured))
	access.ProtectUsers(f)
	return f
}
