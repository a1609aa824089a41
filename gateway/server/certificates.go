package server

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/modules/caddytls"

	"github.com/honeyant/honeyant/internal/wait"
)

// certificateLimit is how long a process whose sockets were open before it waits for its
// certificates: its predecessor had them, and they lie in storage. Those that have yet to be issued
// need a serving process, so it does not wait forever.
const certificateLimit = 3 * time.Second

// awaitCertificates waits until there is a certificate for each of the names. Caddy loads them
// beside its start, and refuses handshakes until then.
func awaitCertificates(ctx context.Context, names []string, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	running := caddy.ActiveContext()
	app, err := running.AppIfConfigured("tls")
	if err != nil {
		return // nothing over TLS
	}
	tlsApp, ok := app.(*caddytls.TLS)
	if !ok {
		return
	}
	const step = 5 * time.Millisecond
	for _, name := range names {
		for !tlsApp.HasCertificateForSubject(name) {
			if wait.For(ctx, step) != nil {
				return
			}
		}
	}
}

// site is a server of a configuration, as far as its addresses go.
type site struct {
	Listen []string `json:"listen"`
	Routes []struct {
		Match []struct {
			Host []string `json:"host"`
		} `json:"match"`
	} `json:"routes"`
}

func (s site) hosts() (names []string) {
	for _, route := range s.Routes {
		for _, match := range route.Match {
			names = append(names, match.Host...)
		}
	}
	return names
}

// sites are the servers of a configuration by name.
func sites(config []byte) map[string]site {
	var parsed struct {
		Apps struct {
			HTTP struct {
				Servers map[string]site `json:"servers"`
			} `json:"http"`
		} `json:"apps"`
	}
	if err := json.Unmarshal(config, &parsed); err != nil {
		return nil // Caddy says so better
	}
	return parsed.Apps.HTTP.Servers
}

// hostNames are the hosts that the routes of a configuration name, except on servers for plain
// HTTP.
func hostNames(config []byte) (names []string) {
	for _, server := range sites(config) {
		if slices.ContainsFunc(server.Listen, func(address string) bool { return !strings.HasSuffix(address, ":80") }) {
			names = append(names, server.hosts()...)
		}
	}
	return names
}
