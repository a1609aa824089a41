// Without php-curl, WordPress starts its scheduled work by a request to itself that names no host
// in the TLS handshake, and closes at once. So a port with a PHP site has a default certificate, as
// one of nginx has. And such a client gets no session ticket: Go sends that early, and a close with
// unread bytes resets the connection before the request has left.

package server

import (
	"cmp"
	"crypto/tls"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"
	"golang.org/x/net/idna"
)

// answerNameless leaves a default_sni of the Caddyfile alone.
func answerNameless(app, server map[string]any) {
	host := phpHost(server)
	policies, _ := server["tls_connection_policies"].([]any)
	if host == "" || len(policies) == 0 && !getsHTTPS(app, server, host) {
		return
	}
	ascii, _ := idna.ToASCII(host) // Caddy refuses a name for which that fails
	if len(policies) == 0 {        // Caddy would add this one
		policies = []any{map[string]any{}}
	}
	i := slices.IndexFunc(policies, func(v any) bool {
		policy, ok := v.(map[string]any)
		return ok && policy["match"] == nil
	})
	if i < 0 {
		return
	}
	general := policies[i].(map[string]any)
	if general["default_sni"] == nil {
		general["default_sni"] = ascii
	}
	forScripts := maps.Clone(general)
	forScripts["match"] = map[string]any{scriptsMatcher: map[string]any{"policy": i}}
	server["tls_connection_policies"] = slices.Insert(policies, i, any(forScripts))
}

const scriptsMatcher = "honeyant_scripts"

// scripts matches clients that offer no protocol by ALPN, which all browsers do. Caddy can turn
// tickets off only for all its ports, so this does it for its own policy, before the first use.
type scripts struct {
	Policy int `json:"policy"` // its index

	prepare func()
}

// CaddyModule implements caddy.Module.
func (*scripts) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "tls.handshake_match." + scriptsMatcher, New: func() caddy.Module { return new(scripts) }}
}

// Provision comes before the policy has its tls.Config.
func (m *scripts) Provision(ctx caddy.Context) error {
	server, _ := ctx.Value(caddyhttp.ServerCtxKey).(*caddyhttp.Server)
	if server == nil || m.Policy < 0 || m.Policy >= len(server.TLSConnPolicies) {
		return errors.New("only the gateway itself adds " + scriptsMatcher)
	}
	policy := server.TLSConnPolicies[m.Policy]
	m.prepare = sync.OnceFunc(func() { policy.TLSConfig.SessionTicketsDisabled = true })
	return nil
}

// Match implements caddytls.ConnectionMatcher.
func (m *scripts) Match(hello *tls.ClientHelloInfo) bool {
	m.prepare()
	return len(hello.SupportedProtos) == 0
}

// getsHTTPS reports whether Caddy's automatic HTTPS would give the server a policy for the host.
func getsHTTPS(app, server map[string]any, host string) bool {
	automatic := object(server, "automatic_https")
	skipped, _ := automatic["skip"].([]any)
	if automatic["disable"] == true || slices.Contains(skipped, any(host)) {
		return false
	}
	plain, _ := app["http_port"].(float64)
	addresses, _ := server["listen"].([]any)
	return slices.ContainsFunc(addresses, func(v any) bool {
		text, _ := v.(string)
		at, err := caddy.ParseNetworkAddress(text)
		return err == nil && at.StartPort != cmp.Or(uint(plain), caddyhttp.DefaultHTTPPort)
	})
}

// phpHost returns the name of a server's first PHP site.
func phpHost(server map[string]any) string {
	routes, _ := server["routes"].([]any)
	for _, v := range routes {
		route, _ := v.(map[string]any)
		matchers, _ := route["match"].([]any)
		if len(matchers) == 0 || !hasHandler(route, "honeyant_php") {
			continue
		}
		matcher, _ := matchers[0].(map[string]any)
		hosts, _ := matcher["host"].([]any)
		for _, host := range hosts {
			name, _ := host.(string)
			if !strings.ContainsAny(name, "*{") {
				return name
			}
		}
	}
	return ""
}
