// This file defines the probes of each site. A probe goes only to the gateway's own sockets, and
// changes nothing.

package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/internal/host/phpfpm"
)

var errNoAnswer = &fault{fmt.Sprintf("it gives no answer within %.0f s", probeDeadline.Seconds()), "See there what its requests wait for: honeyant gateway ps"}

// target is a site as the monitor sees it.
type target struct {
	id      string // changes with the definition
	report  spec.SiteReport
	host    string // in ASCII
	address string // of the gateway's socket; "" if it cannot be asked
	add     Addition
	probed  bool
	release spec.Release  // that its definition names
	note    spec.GateNote // of an application's gate, when a probe begins
}

// targetsOf returns the colony's sites, and then the machine's own. Those of its Caddyfile get no
// requests: only their author knows what they should answer.
func targetsOf(running *prepared, wanted []colonySite, refused map[string]rejectedSite) (all []target) {
	sockets, served := socketsOf(running.config), byKey(running.sites)
	for _, s := range wanted {
		t := target{id: s.entry.Key, report: spec.SiteReport{Name: s.site.Name}}
		if now, ok := served[s.entry.Key]; ok {
			t = newTarget(now.site.Name, now.add, sockets)
			t.release = now.site.Release
		}
		t.report.Version = s.entry.Version
		if r, ok := refused[s.entry.Key]; ok {
			t.report.Refused, t.report.Shadowed = true, r.err == errShadowed
			t.report.Problem, t.report.Since = problemOf(r.err), r.since
		}
		all = append(all, t)
	}
	stillWanted := byKey(wanted)
	for _, s := range running.sites { // so that `site rm` takes no failed load for a removal
		if _, ok := stillWanted[s.entry.Key]; !ok {
			all = append(all, newTarget(s.site.Name, s.add, sockets))
		}
	}
	own := func(name string, a Addition, probed bool) {
		if name, err := spec.SiteName(name); err == nil {
			t := newTarget(name, a, sockets)
			t.id, t.probed, t.report.Local = "own "+t.id, probed, true
			all = append(all, t)
		}
	}
	for _, a := range running.own.added {
		for _, name := range a.Names() {
			own(name, a, true)
		}
	}
	if !strings.Contains(string(running.config), `"on_demand"`) { // then a missing certificate is no fault
		for _, name := range running.own.handwritten() {
			own(name, Addition{}, false)
		}
	}
	return all
}

// probedSocket is a port of the running configuration, for one host or for "".
type probedSocket struct {
	at  caddy.NetworkAddress
	tls bool
}

func socketsOf(config []byte) map[string][]probedSocket {
	app, _ := caddy.ActiveContext().AppIfConfigured("http")
	running, ok := app.(*caddyhttp.App)
	if !ok {
		return nil
	}
	all := map[string][]probedSocket{}
	for name, server := range sites(config) {
		for _, text := range server.Listen {
			at, err := caddy.ParseNetworkAddress(text)
			if err != nil || at.IsUnixNetwork() || running.Servers[name] == nil {
				continue
			}
			for _, host := range append(server.hosts(), "") {
				all[host] = append(all[host], probedSocket{at, len(running.Servers[name].TLSConnPolicies) > 0})
			}
		}
	}
	return all
}

func newTarget(name string, a Addition, sockets map[string][]probedSocket) target {
	site := spec.Site{Name: name}
	t := target{id: fmt.Sprint(name, a), add: a, probed: true, report: spec.SiteReport{Name: name, Served: true}}
	if name == sftpName {
		return t
	}
	t.host = site.ASCIIHost()
	mine := sockets[site.Host()]
	i := slices.IndexFunc(mine, func(s probedSocket) bool { return int(s.at.StartPort) == site.Port() })
	if i < 0 { // http_port or https_port has moved it
		i = slices.IndexFunc(mine, func(s probedSocket) bool { return s.tls == site.TLS() })
	}
	if i < 0 {
		return t
	}
	host := mine[i].at.Host
	t.report.NeedsCertificate = mine[i].tls
	if ip, err := netip.ParseAddr(t.host); err == nil && t.report.NeedsCertificate { // the socket's address chooses the certificate
		if !slices.Contains(localAddresses(), ip) {
			return t
		}
		host = t.host
	} else if ip := net.ParseIP(host); host == "" || ip.IsUnspecified() {
		host = "127.0.0.1"
	}
	t.address = net.JoinHostPort(host, strconv.Itoa(int(mine[i].at.StartPort)))
	return t
}

// probe says what a visitor would find wrong. Without ready, the site lacks its certificate.
func (t target) probe(ctx context.Context, agent string, ready bool) (refusesFront bool, _ error) {
	err := t.checkMachine(ctx)
	if err != nil || !ready && t.add.Gate == "" || t.address == "" {
		return false, err
	}
	return t.visitPages(ctx, agent, ready)
}

// checkMachine finds the faults that a request would not explain.
func (t target) checkMachine(ctx context.Context) error {
	if err := t.checkOwnDir(ctx); err != nil {
		return err
	}
	for _, dir := range []string{t.add.Root, t.add.PHP, t.add.Dav, t.add.S3, t.add.SFTP} {
		if dir == "" {
			continue
		}
		err := access.CheckDirectory(dir)
		if errors.Is(err, access.ErrNoDirectory) {
			p := spec.MissingDirectory(dir)
			return &fault{p.Text, p.Do}
		}
		if errors.Is(err, access.ErrNotOwn) {
			return &fault{err.Error(), "Put the directory back, and find out who has turned the symlink. If it is meant, see: honeyant help walls#what-a-site-serves"}
		}
		if err != nil {
			return err
		}
	}
	if t.add.PHP != "" {
		if _, err := phpfpm.Reach(ctx, t.add.FPM); err != nil {
			return err
		}
	}
	return nil
}

// advice points to what stands behind the gateway.
func (t target) advice(status int) string {
	switch {
	case t.add.Gate != "" && (t.add.Follow != "" || status == http.StatusInternalServerError):
		return "Read its log: honeyant app logs " + filepath.Base(t.add.Gate)
	case t.add.PHP != "" && status == http.StatusInternalServerError:
		return "See whether its database runs (honeyant service ls), and read PHP's errors in the gateway's log there."
	case t.add.PHP != "":
		return "See whether PHP-FPM runs there and may enter the directory (honeyant walls ls), and read the gateway's log."
	case t.add.Follow != "":
		return "See whether its service runs: honeyant service ls"
	case len(t.add.To) > 0:
		return "See whether the application behind it runs, and can be reached from that machine."
	}
	return "Read the gateway's log there."
}

func (t target) serverName() string { return strings.Replace(t.host, "*", "honeyant-probe", 1) }

// request has the address that a visitor would type. The path is escaped, and may have a query.
func (t target) request(ctx context.Context, method, path, agent string) (*http.Request, error) {
	site := url.URL{Scheme: "http", Host: t.address}
	if t.report.NeedsCertificate {
		site.Scheme = "https"
	}
	if _, port, _ := net.SplitHostPort(t.address); t.host != "" {
		site.Host = strings.TrimSuffix(strings.TrimSuffix(net.JoinHostPort(t.serverName(), port), ":443"), ":80")
	}
	req, err := http.NewRequestWithContext(ctx, method, site.String()+path, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("User-Agent", agent)
	return req, nil
}

// sender takes each request to the gateway's own socket, whatever its host is.
func (t target) sender(ready bool) roundTripper {
	return func(asked *http.Request) (*http.Response, error) {
		req := asked.Clone(asked.Context())
		req.Host, req.URL.Host = asked.URL.Host, t.address
		if !ready {
			return askInside(req)
		}
		// The certificate is the gateway's own, and is judged in its cache.
		trusting := &tls.Config{ServerName: t.serverName(), InsecureSkipVerify: true}
		transport := &http.Transport{DisableKeepAlives: true, DisableCompression: true, TLSClientConfig: trusting}
		return transport.RoundTrip(req)
	}
}
