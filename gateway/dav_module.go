package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"net/netip"
	"net/url"
	"path/filepath"
	"strings"
	"time"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/caddyconfig"
	"github.com/caddyserver/caddy/v2/caddyconfig/httpcaddyfile"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp/fileserver"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/drive/web"
	"github.com/honeyant/honeyant/drive/webdav"
	"github.com/honeyant/honeyant/gateway/terminal"
	"github.com/honeyant/honeyant/internal/parse/saved"
	"github.com/honeyant/honeyant/internal/wait"
)

// davModule gives a directory to WebDAV clients who say a name and password.
type davModule struct {
	Root      string   `json:"root"`
	Users     string   `json:"users,omitempty"`     // file of names and hashes; users.DefaultFile
	Anonymous string   `json:"anonymous,omitempty"` // what who does not log in may do: read, write, or "" nothing
	Logins    []string `json:"logins,omitempty"`    // the names of the configuration's basic_auth

	Dashboard string          `json:"dashboard,omitempty"` // the daemon's socket, or off; DefaultSocket
	Admins    []string        `json:"admins,omitempty"`    // who sees the dashboard
	Terminal  *terminalConfig `json:"terminal,omitempty"`
	Sites     []string        `json:"sites,omitempty"` // see users.File.IsMeantAt

	shared    *shared
	dir       *webdav.Dir
	users     *users.File
	log       *slog.Logger
	systems   caddy.FileSystems
	dashboard *web.Dashboard   // nil if off
	terminal  *terminal.Server // nil if off
}

// What people without a name may do.
const (
	anonymousRead  = "read"
	anonymousWrite = "write"
)

// CaddyModule is Caddy's.
func (m *davModule) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "http.handlers." + davName, New: func() caddy.Module { return &davModule{shared: m.shared} }}
}

// Provision takes the directory, with the locks that clients have on it from the configuration
// before.
func (m *davModule) Provision(ctx caddy.Context) error {
	m.log = ctx.Slogger()
	m.Users = usersFile(m.Users)
	m.users = openUsers(m.Users)
	m.dir = m.shared.checkedDir(ctx, m.Root)
	access.Announce(ctx, access.FrontEnd{
		Dir: m.Root, Visitor: access.Visitor{Users: m.users}, Logins: m.Logins,
		Public: m.Anonymous != "", Writes: m.Anonymous == anonymousWrite,
	})
	m.systems = ctx.FileSystems()
	if err := m.checkUsers(); err != nil {
		return err
	}
	go m.carryTrash(ctx)
	go m.sweepThumbnails(ctx)
	return m.provisionDashboard()
}

// checkUsers logs who cannot log in.
func (m *davModule) checkUsers() error {
	names, err := users.Names(m.Users)
	if errors.Is(err, saved.ErrNotText) { // an error would keep the gateway's other sites from starting
		m.log.Error("nobody can log in", "error", err)
		return nil
	}
	if err != nil {
		return err
	}
	if len(names) == 0 && m.Anonymous != anonymousWrite {
		m.log.Warn("nobody can log in yet; add somebody with: honeyant user add NAME, or for a site of this machine: honeyant gateway password NAME", "users", m.Users)
	}
	faults, err := users.Faults(m.Users)
	for _, fault := range faults {
		m.log.Warn(fault)
	}
	return err
}

// carryTrash keeps offering the page's own trash to the colony, until the configuration ends: the
// colony may be mounted or upgraded later, and an older gateway may still add to it.
func (m *davModule) carryTrash(ctx context.Context) {
	for pause := time.Second; wait.For(ctx, pause) == nil; pause = wait.Next(pause, time.Second, 10*time.Minute) {
		if left, err := web.CarryTrash(ctx, m.dir.Files()); left > 0 {
			m.log.Debug("deletions stay in the page's own trash", "root", m.Root, "deletions", left, "error", err)
		}
	}
}

// colony returns nil for a drive of this machine.
func (m *davModule) colony() *access.Colony { return access.RegisteredColony(m.Users, m.Root) }

// Validate finds what cannot be meant.
func (m *davModule) Validate() error {
	if !filepath.IsAbs(m.Root) {
		return fmt.Errorf("dav %q: write the whole path of a directory", m.Root)
	}
	if m.Dashboard != "" && m.Dashboard != dashboardOff && !filepath.IsAbs(m.Dashboard) {
		return fmt.Errorf("dashboard %q: write off, or the whole path of the daemon's socket", m.Dashboard)
	}
	if m.Dashboard == dashboardOff && m.Terminal != nil {
		return errors.New("the terminal is part of the dashboard, which is off")
	}
	switch m.Anonymous {
	case "", anonymousRead, anonymousWrite:
		return nil
	}
	return fmt.Errorf("anonymous %q: write read or write, or leave it out", m.Anonymous)
}

// ServeHTTP answers a request; lists in JSON or plain text are next's.
func (m *davModule) ServeHTTP(w http.ResponseWriter, r *http.Request, next caddyhttp.Handler) error {
	switch {
	case strings.HasPrefix(r.URL.Path, linkPath):
		return m.serveLink(w, r)
	case strings.HasPrefix(r.URL.Path, invitationPath):
		return m.serveInvitation(w, r)
	}
	ownLogin := userOf(r) == ""
	if ownLogin && r.Method == http.MethodPost && r.URL.Query().Get("drive") == "logout" && isConfidential(r) {
		return logout(w, r)
	}
	if err := m.login(w, r); err != nil {
		return err
	}
	if m.isDashboard(r) {
		m.serveDashboard(w, r, ownLogin)
		return nil
	}
	name := userOf(r)
	who := access.Visitor{Name: name, Users: m.users, ReadOnly: name == "" && m.Anonymous != anonymousWrite}
	r = r.WithContext(access.WithVisitor(r.Context(), who))
	if r.URL.Query().Get("drive") != "password" { // that call would end itself before its answer
		defer who.Watch(r.Context(), m.Root, m.users.Unchanged(name))()
	}
	asked, prefix := asAsked(r)
	var err error
	if web.IsCall(r) {
		err = web.Serve(w, r, m.dir, web.Visit{
			User: name, Prefix: prefix, Writable: !who.ReadOnly, Dashboard: m.dashboard != nil && m.mayLook(name, ownLogin), Logout: ownLogin && name != "",
			Colony: m.colony(),
		})
	} else {
		err = m.dir.Serve(w, asked, prefix, func(w http.ResponseWriter) error {
			w.Header().Add("Vary", "Accept")
			switch {
			case web.WantsPage(r):
				web.ServePage(w, r)
			case web.WantsLinks(r) && strings.HasSuffix(asked.URL.Path, "/"): // else next adds the slash
				dir, err := m.dir.PagesFor(r.Context()).Open(r.URL.Path)
				if err != nil {
					return webdav.Explain(err)
				}
				defer dir.Close()
				web.ServeLinks(w, dir.(fs.ReadDirFile))
			default:
				return serveFiles(w, r, m.systems, m.dir.PagesFor(r.Context()), next)
			}
			return nil
		})
	}
	if dir := access.QuotaOf(err); dir != "" { // for the page, which has words of its own
		w.Header().Set("Honeyant-Quota", url.PathEscape(dir))
	}
	if e, ok := errors.AsType[*access.UnfinishedError](err); ok && e.Held > 0 {
		w.Header().Set("Honeyant-Unfinished", fmt.Sprint(e.Held))
	}
	var f *webdav.Failure
	switch {
	case errors.As(err, &f) && f.Status == 0:
		return f.Err
	case errors.As(err, &f):
		return caddyhttp.Error(f.Status, f.Err)
	}
	return err
}

// asAsked returns the request with its whole path, and what handle_path has cut off. That stands
// in the paths that clients send and get.
func asAsked(r *http.Request) (asked *http.Request, prefix string) {
	whole, ok := r.Context().Value(caddyhttp.OriginalRequestCtxKey).(http.Request)
	if !ok || whole.URL == nil {
		return r, ""
	}
	prefix, ok = strings.CutSuffix(whole.URL.Path, r.URL.Path)
	if !ok || prefix == "" {
		return r, ""
	}
	asked = r.Clone(r.Context())
	asked.URL.Path, asked.URL.RawPath = whole.URL.Path, whole.URL.RawPath
	return asked, prefix
}

// login lets those pass who may do what they ask for: whom a handler before this one knows, who
// says a password, and others as far as the configuration says.
func (m *davModule) login(w http.ResponseWriter, r *http.Request) error {
	if userOf(r) != "" {
		return nil
	}
	name, _, said := r.BasicAuth()
	said = said && name != loggedOut
	switch {
	case !said && !m.isDashboard(r) && (m.Anonymous == anonymousWrite || m.Anonymous == anonymousRead && looks(r.Method)):
		return nil
	case !isConfidential(r):
		return caddyhttp.Error(http.StatusForbidden, access.NeedsHTTPS{Host: r.Host})
	case said:
		user, err := checkPassword(r, m.users)
		if user != "" || err != nil {
			setUser(r, user)
			return err
		}
	}
	return askForLogin(w)
}

// loggedOut is no user's name. page.js has it too.
const loggedOut = "logged out"

// logout refuses every login but loggedOut. A browser forgets a password only when it is refused,
// and asks for another unless the page has one to try.
func logout(w http.ResponseWriter, r *http.Request) error {
	if name, _, _ := r.BasicAuth(); name != loggedOut {
		return askForLogin(w)
	}
	w.Header().Set("Clear-Site-Data", `"cache"`)
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func askForLogin(w http.ResponseWriter) error {
	w.Header().Set("WWW-Authenticate", `Basic realm="files", charset="UTF-8"`)
	return caddyhttp.Error(http.StatusUnauthorized, errors.New("no name and password, or wrong ones"))
}

// isConfidential reports whether nobody can read along: the client, or the proxy before us that is
// trusted, speaks TLS or is on this machine.
func isConfidential(r *http.Request) bool {
	if r.TLS != nil {
		return true
	}
	if trusted, _ := caddyhttp.GetVar(r.Context(), caddyhttp.TrustedProxyVarKey).(bool); trusted && r.Header.Get("X-Forwarded-Proto") != "" {
		return r.Header.Get("X-Forwarded-Proto") == "https"
	}
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	return err == nil && from.Addr().Unmap().IsLoopback()
}

// looks reports whether a method changes nothing.
func looks(method string) bool {
	switch method {
	case http.MethodGet, http.MethodHead, http.MethodOptions, "PROPFIND":
		return true
	}
	return false
}

// parseDav reads `dav DIRECTORY { users FILE; anonymous read|write; dashboard SOCKET|off;
// admins NAME...; site ID...; terminal ACCOUNT {...} }`.
func parseDav(h httpcaddyfile.Helper) ([]httpcaddyfile.ConfigValue, error) {
	h.Next()
	var match caddy.ModuleMap
	if args := h.RemainingArgs(); len(args) > 1 { // a path alone is the directory
		var err error
		h.Reset()
		h.Next()
		if match, err = h.ExtractMatcherSet(); err != nil {
			return nil, err
		}
	}
	h.Reset()
	h.Next()
	m := &davModule{}
	if !h.AllArgs(&m.Root) {
		return nil, h.Errf("write: dav /srv/colony/files")
	}
	for h.NextBlock(0) {
		name := h.Val()
		if name == "admins" && h.CountRemainingArgs() > 0 {
			m.Admins = append(m.Admins, h.RemainingArgs()...)
			continue
		}
		if name == "site" {
			m.Sites = append(m.Sites, h.RemainingArgs()...)
			continue
		}
		var value string
		if !h.AllArgs(&value) {
			return nil, h.ArgErr()
		}
		switch name {
		case "users":
			m.Users = value
		case "anonymous":
			m.Anonymous = value
		case "dashboard":
			m.Dashboard = value
		case "terminal":
			m.Terminal = &terminalConfig{Account: value}
			if err := m.Terminal.parse(h.Dispenser); err != nil {
				return nil, err
			}
		default:
			return nil, h.Errf("dav takes users, anonymous, admins, dashboard and terminal, not %q", name)
		}
	}
	if err := m.Validate(); err != nil {
		return nil, h.Err(err.Error())
	}
	pages := &fileserver.FileServer{FileSystem: "{" + requestFiles + "}", Root: ".", Browse: &fileserver.Browse{}}
	sub := &caddyhttp.Subroute{Routes: caddyhttp.RouteList{{HandlersRaw: []json.RawMessage{
		caddyconfig.JSONModuleObject(m, "handler", davName, nil),
		caddyconfig.JSONModuleObject(pages, "handler", "file_server", nil),
	}}}}
	return h.NewRoute(match, sub), nil
}

var (
	_ caddy.Provisioner           = (*davModule)(nil)
	_ caddy.Validator             = (*davModule)(nil)
	_ caddyhttp.MiddlewareHandler = (*davModule)(nil)
)
