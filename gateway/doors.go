package gateway

import (
	"cmp"
	"net/http"
	"net/netip"
	"os"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/drive/webdav"
)

// userVariable is where Caddy keeps who has logged in, for the access log and later handlers.
const userVariable = "http.auth.user.id"

func userOf(r *http.Request) (name string) {
	if known, ok := r.Context().Value(caddy.ReplacerCtxKey).(*caddy.Replacer); ok {
		name, _ = known.GetString(userVariable)
	}
	return name
}

func setUser(r *http.Request, name string) {
	if known, ok := r.Context().Value(caddy.ReplacerCtxKey).(*caddy.Replacer); ok {
		known.Set(userVariable, name)
	}
}

// clientOf returns the client's address, also behind a trusted proxy. All that have none count as
// one.
func clientOf(r *http.Request) netip.Addr {
	client, _ := caddyhttp.GetVar(r.Context(), caddyhttp.ClientIPVarKey).(string)
	from, _ := netip.ParseAddr(client)
	return from
}

func usersFile(configured string) string {
	return cmp.Or(configured, users.DefaultFile(os.Geteuid(), os.Getenv))
}

// checkedDir returns the served directory at path, and logs what is wrong with it.
func (s *shared) checkedDir(ctx caddy.Context, path string) *webdav.Dir {
	protectKeys(ctx)
	dir := s.davDir(path)
	switch colony, err := dir.Look(ctx); {
	case err != nil:
		ctx.Slogger().Error("clients will hear errors; under systemd the unit must allow writing, see: honeyant gateway help drive", "root", path, "error", err.Error())
	case !colony:
		ctx.Slogger().Warn("no colony is mounted here; the files are this machine's only", "root", path)
	}
	return dir
}

// sessionServer has sessions that may outlive a configuration.
type sessionServer interface{ Shutdown() }

type kept struct{ sessionServer }

func (k kept) Destruct() error {
	k.Shutdown()
	return nil
}

// keep returns the running server with this configuration, or starts one. It is shut down when each
// caller has called s.servers.Delete.
func keep[S sessionServer](s *shared, config any, start func() (S, error)) (server S, err error) {
	v, _, err := s.servers.LoadOrNew(config, func() (caddy.Destructor, error) {
		server, err := start()
		return kept{server}, err
	})
	if err != nil {
		return server, err
	}
	return v.(kept).sessionServer.(S), nil
}
