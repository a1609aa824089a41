package gateway

// This file defines the directive `login`, which closes a site to all but some users. The
// application never sees their passwords, which may also open a drive.

import (
	"errors"
	"net/http"
	"os"
	"slices"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/caddyconfig/httpcaddyfile"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/users"
)

// loginModule asks for a name and a password.
type loginModule struct {
	Names []string `json:"names"`
	Users string   `json:"users,omitempty"` // file of names and hashes; users.DefaultFile
	Sites []string `json:"sites,omitempty"` // see users.File.IsMeantAt

	users *users.File
}

// CaddyModule implements caddy.Module.
func (m *loginModule) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "http.handlers.honeyant_login", New: func() caddy.Module { return new(loginModule) }}
}

// Provision tells the commands that this file is in use, by a door to no directory.
func (m *loginModule) Provision(ctx caddy.Context) error {
	m.users = openUsers(m.Users)
	access.Announce(ctx, access.FrontEnd{Dir: os.DevNull, Visitor: access.Visitor{Users: m.users}})
	return nil
}

// ServeHTTP lets the named users pass.
func (m *loginModule) ServeHTTP(w http.ResponseWriter, r *http.Request, next caddyhttp.Handler) error {
	if access.IsInsideProbe(r.Context()) {
		return next.ServeHTTP(w, r)
	}
	// A probe must see whether the application works. That learns its mark, so it gets no page.
	if access.IsProbe(r.Context()) && r.RequestURI == "/" && isSafe(r.Method) {
		return next.ServeHTTP(&onlyStatus{to: w, header: http.Header{}}, r)
	}
	if !isConfidential(r) {
		return caddyhttp.Error(http.StatusForbidden, access.NeedsHTTPS{Host: r.Host})
	}
	name, err := checkPassword(r, m.users)
	if err != nil {
		return err
	}
	if !slices.Contains(m.Names, name) || !m.users.IsMeantAt(name, m.Sites) {
		w.Header().Set("WWW-Authenticate", `Basic realm="site", charset="UTF-8"`)
		return caddyhttp.Error(http.StatusUnauthorized, errors.New("no name and password, or not those of this site"))
	}
	setUser(r, name)
	r.Header.Del("Authorization")
	return next.ServeHTTP(w, r)
}

// checkPassword returns the user whose name and password a request has, or "".
func checkPassword(r *http.Request, file *users.File) (user string, _ error) {
	name, password, said := r.BasicAuth()
	if !said {
		return "", nil
	}
	names, _ := file.Logins(func(users.Key) bool { return false }) // Check reports the error
	name = accounts.Meant(name, names)
	ok, err := file.Check(r.Context(), clientOf(r), name, password)
	switch {
	case errors.Is(err, users.ErrGuessing):
		return "", caddyhttp.Error(http.StatusTooManyRequests, err)
	case err != nil:
		return "", caddyhttp.Error(http.StatusServiceUnavailable, err)
	case !ok:
		return "", nil
	}
	return name, nil
}

// onlyStatus passes only the status on. It does so at once, since the page may never end.
type onlyStatus struct {
	to     http.ResponseWriter
	header http.Header
	told   bool
}

func (w *onlyStatus) Header() http.Header { return w.header }

func (w *onlyStatus) WriteHeader(status int) {
	if w.told || status < http.StatusOK {
		return
	}
	w.told = true
	w.to.Header().Set("Content-Length", "0")
	w.to.WriteHeader(status)
	_ = http.NewResponseController(w.to).Flush() // else the status follows at the page's end
}

func (w *onlyStatus) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	return len(p), nil
}

func (w *onlyStatus) Flush() { w.WriteHeader(http.StatusOK) }

// parseLogin reads `login NAME... { users FILE; site ID... }`.
func parseLogin(h httpcaddyfile.Helper) (caddyhttp.MiddlewareHandler, error) {
	h.Next()
	m := &loginModule{Names: h.RemainingArgs()}
	ok := len(m.Names) > 0 && !slices.Contains(m.Names, "")
	for ok && h.NextBlock(0) {
		if h.Val() == "site" {
			m.Sites = append(m.Sites, h.RemainingArgs()...)
			continue
		}
		ok = h.Val() == "users" && h.AllArgs(&m.Users)
	}
	if !ok {
		return nil, h.Err("write: login NAME..., and in its block the line users FILE if that is not the usual one")
	}
	return m, nil
}
