package gateway

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"path/filepath"
	"strings"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/caddyconfig/httpcaddyfile"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/s3"
	"github.com/honeyant/honeyant/drive/users"
)

// s3Module serves the directories in Root as buckets.
type s3Module struct {
	Root         string   `json:"root"`
	Users        string   `json:"users,omitempty"`         // users.DefaultFile
	PassUnsigned bool     `json:"pass_unsigned,omitempty"` // leave requests without a signature to the next handler
	Domains      []string `json:"domains,omitempty"`       // BUCKET.DOMAIN names a bucket

	shared *shared
	server *s3.Server
	log    *slog.Logger
}

// CaddyModule is Caddy's.
func (m *s3Module) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "http.handlers." + s3Name, New: func() caddy.Module { return &s3Module{shared: m.shared} }}
}

// Provision makes the server.
func (m *s3Module) Provision(ctx caddy.Context) error {
	if !filepath.IsAbs(m.Root) {
		return fmt.Errorf("s3 %q: write the whole path of a directory", m.Root)
	}
	for _, domain := range m.Domains {
		if domain == "" || domain[0] == '.' || strings.ContainsAny(domain, "*:/") {
			return fmt.Errorf("s3: %q is no domain; write a name alone, such as s3.example.org", domain)
		}
	}
	m.log = ctx.Slogger()
	who := users.Open(usersFile(m.Users))
	access.ProtectUsers(who)
	access.Announce(ctx, access.FrontEnd{Dir: m.Root, Visitor: access.Visitor{Users: who}, Buckets: true})
	m.server = s3.New(m.shared.checkedDir(ctx, m.Root).Files(), who)
	go m.server.Expire(ctx, m.log)
	return nil
}

// ServeHTTP answers a request of S3.
func (m *s3Module) ServeHTTP(w http.ResponseWriter, r *http.Request, next caddyhttp.Handler) error {
	bucket := s3.BucketInHost(r.Host, m.Domains)
	if m.PassUnsigned && bucket == "" && !s3.Signed(r) {
		return next.ServeHTTP(w, r)
	}
	direct := r.WithContext(r.Context()) // wrong signatures count against the client, not its proxy
	direct.RemoteAddr = netip.AddrPortFrom(clientOf(r), 0).String()
	user, err := m.server.ServeBucket(w, direct, bucket)
	setUser(r, user)
	if err != nil && r.Context().Err() == nil {
		m.log.Error("S3 request failed", "method", r.Method, "path", r.URL.Path, "user", user, "error", err.Error())
	}
	return nil
}

// parseS3 reads `s3 DIRECTORY { users FILE; domain NAME...; pass_unsigned }`.
func parseS3(h httpcaddyfile.Helper) ([]httpcaddyfile.ConfigValue, error) {
	h.Next()
	m := &s3Module{}
	if !h.AllArgs(&m.Root) {
		return nil, h.Err("write: s3 /srv/colony/files")
	}
	for h.NextBlock(0) {
		switch name := h.Val(); {
		case name == "users" && h.AllArgs(&m.Users):
		case name == "domain" && h.CountRemainingArgs() > 0:
			m.Domains = append(m.Domains, h.RemainingArgs()...)
		case name == "pass_unsigned" && h.AllArgs():
			m.PassUnsigned = true
		default:
			return nil, h.Errf("cannot use %q: s3 takes `users FILE`, `domain NAME` and `pass_unsigned`", name)
		}
	}
	return h.NewRoute(nil, m), nil
}

var _ caddy.Provisioner = (*s3Module)(nil)
