// This file makes a gateway that cannot serve refuse connections, since only then do browsers try
// the next address. A port stays open while anything on it works. While the colony answers, it
// closes only for sites that another gateway serves.

package server

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/gateway/control"
	"github.com/honeyant/honeyant/internal/logcode"
)

const (
	// After so long without the colony's answer, the sites are probed at each look.
	doubtAfter = 2 * contactPace
	// cutOffAfter outlasts an election, and a restart of the daemon.
	cutOffAfter = contactPace + contactDeadline
	// failingHold outlasts a database's fail-over.
	failingHold = 30 * time.Second
	// steeredAfter a cut, DNS has moved the visitors, or no machine has a quorum.
	steeredAfter = 5 * time.Minute
)

var errCutOff = errors.New("this gateway is cut off from its colony")

// observed is a site with what the monitor knows of it.
type observed struct {
	target
	*health
	onlyHere bool // its name leads to no other machine
	steered  bool // a colony with a quorum would take this gateway out of DNS
}

// diversion is what the gateway does not serve now.
type diversion struct {
	ports []int           // on which nothing works
	sites map[string]bool // HOST:PORT of those whose requests would only wait for the colony
}

func (t target) needsColony() bool { return len(t.add.To) == 0 }

func (t target) port() int {
	if t.report.Name == sftpName {
		return spec.Site{Name: sftpName, SFTPListen: t.add.SFTPListen}.Port()
	}
	_, text, _ := net.SplitHostPort(t.address)
	if port, err := strconv.Atoi(text); err == nil {
		return port
	}
	return spec.Site{Name: t.report.Name}.Port()
}

// lost reports whether the site's visitors would fare better at another gateway.
func (o observed) lost(n *news, cutOff bool) bool {
	hasOtherAddresses := spec.Site{Name: o.report.Name}.DNSName() != "" || o.report.Name == sftpName
	switch {
	case !hasOtherAddresses, o.onlyHere, !n.others:
		return false
	case !cutOff:
		return o.fault != nil && time.Since(o.since) >= failingHold && n.elsewhere[o.report.Name]
	case o.showsOutage(n):
		return false
	}
	// Probes that hang take turns, so most sites have no fault yet.
	return o.fault != nil || o.needsColony() && time.Since(o.worked) >= cutOffAfter-doubtAfter
}

// showsOutage reports whether a dashboard should stay in reach. A gateway cannot tell whether it is
// cut off or the others are dead, so on the usual ports the visitors come first.
func (o observed) showsOutage(n *news) bool {
	port := spec.Site{Name: o.report.Name}.Port()
	apart := port != caddyhttp.DefaultHTTPPort && port != caddyhttp.DefaultHTTPSPort
	return o.add.Dav != "" && o.add.Dashboard != "off" && (apart || o.steered && time.Since(n.at) >= steeredAfter)
}

func divert(sites []observed, n *news) *diversion {
	d := &diversion{sites: map[string]bool{}}
	cutOff := time.Since(n.at) >= cutOffAfter
	needed := map[int]bool{}
	for _, o := range sites {
		if !o.report.Served {
			continue
		}
		if o.report.Local || !o.lost(n, cutOff) {
			needed[o.port()] = true
			if o.report.NeedsCertificate { // for redirects and challenges
				needed[caddyhttp.DefaultHTTPPort] = true
			}
			continue
		}
		d.ports = append(d.ports, o.port())
		if cutOff && o.needsColony() && o.add.Dav == "" { // a drive's dashboard tells of the outage
			d.sites[fmt.Sprint(o.host, ":", o.port())] = true
		}
	}
	slices.Sort(d.ports)
	d.ports = slices.DeleteFunc(slices.Compact(d.ports), func(port int) bool { return needed[port] })
	return d
}

// turnAway ends the connections of a closed port, and spares visitors a hopeless wait.
func (d *diversion) turnAway(w http.ResponseWriter, r *http.Request) error {
	if d == nil || len(d.ports)+len(d.sites) == 0 {
		return nil
	}
	local, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	if !ok {
		return nil
	}
	host, _, _ := strings.Cut(strings.ToLower(r.Host), ":")
	hopeless := d.sites[fmt.Sprint(host, ":", local.Port)]
	if hopeless || slices.Contains(d.ports, local.Port) {
		w.Header().Set("Connection", "close")
	}
	if !hopeless {
		return nil
	}
	w.Header().Set("Retry-After", "5")
	return caddyhttp.Error(http.StatusServiceUnavailable, errCutOff)
}

// refuse closes these ports and opens the others. During a reload or an upgrade, it leaves that to
// its next call.
func (f *follower) refuse(ports []int) {
	if !f.d.changing.TryLock() {
		return
	}
	defer f.d.changing.Unlock()
	if f.d.Status().State != control.Serving {
		return
	}
	ports = withoutOwn(ports, f.d.running.own)
	err := f.d.sockets.Refuse(ports...)
	switch {
	case slices.Equal(ports, f.closed):
	case err != nil:
		f.d.Log.Error("a port was not closed or opened", "code", logcode.ColonyDiverts, "error", err.Error())
	case len(ports) > 0:
		f.d.Log.Warn("no site works on these ports, so they refuse visitors", "code", logcode.ColonyDiverts, "ports", ports)
	default:
		f.d.Log.Info("all ports take visitors again", "code", logcode.ColonyDiverts)
	}
	f.closed = ports
}

// withoutOwn leaves out the ports of the machine's own configuration. The monitor does not know
// all of its sites.
func withoutOwn(ports []int, own *written) []int {
	if len(ports) == 0 {
		return nil
	}
	config, _, err := own.adapt(nil)
	if err != nil {
		return nil
	}
	ports = slices.Clone(ports)
	for _, server := range sites(config) {
		for _, text := range server.Listen {
			at, _ := caddy.ParseNetworkAddress(text) // Caddy has taken it
			ports = slices.DeleteFunc(ports, func(port int) bool { return int(at.StartPort) <= port && port <= int(at.EndPort) })
		}
	}
	return ports
}
