package server

import (
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"
)

// maxOpen is how many addresses are told at a start: who has more knows them.
const maxOpen = 5

// openAt lists what to type into a browser for the sites of the configuration that runs.
func openAt(config []byte) (urls []string) {
	app, err := caddy.ActiveContext().AppIfConfigured("http")
	if err != nil {
		return nil
	}
	running, ok := app.(*caddyhttp.App)
	if !ok {
		return nil
	}
	for name, server := range sites(config) {
		if s := running.Servers[name]; s != nil {
			urls = append(urls, addresses(server.Listen, server.hosts(), len(s.TLSConnPolicies) > 0)...)
		}
	}
	slices.Sort(urls)
	urls = slices.Compact(urls)
	return urls[:min(len(urls), maxOpen)]
}

// addresses are those of one server.
func addresses(listen, hosts []string, secure bool) (urls []string) {
	scheme, usual := "http", "80"
	if secure {
		scheme, usual = "https", "443"
	}
	for _, text := range listen {
		at, err := caddy.ParseNetworkAddress(text)
		if err != nil || at.IsUnixNetwork() || at.StartPort == 0 {
			continue
		}
		names := hosts
		if len(names) == 0 {
			names = []string{at.Host}
			if ip := net.ParseIP(at.Host); at.Host == "" || ip != nil && ip.IsUnspecified() {
				names = []string{"localhost"}
			}
		}
		for _, name := range names {
			if strings.ContainsAny(name, "*{") {
				continue
			}
			host := net.JoinHostPort(name, strconv.FormatUint(uint64(at.StartPort), 10))
			urls = append(urls, scheme+"://"+strings.TrimSuffix(host, ":"+usual)+"/")
		}
	}
	return urls
}
