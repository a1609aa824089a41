// The authority may send its challenge to any gateway, and the first to load a new site would order
// before the others listen. A failed order costs time, and authorities allow few. So the order
// waits for the other gateways and for the address records, but not for long: they may never come.

package credentials

import (
	"context"
	"encoding/json"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/keyring"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

// gatewaysDeadline is enough for a machine to install and start its gateway.
const gatewaysDeadline = 30 * time.Second

// newestChallenge returns that of any authority. certmagic stores the staging authority's under
// that one's name, but looks only under the real one's. A crash may have left an older one.
func newestChallenge(ctx context.Context, r registry.Client, file string) ([]byte, error) {
	entries, err := r.List(ctx, keyring.Prefix+"acme/")
	var newest registry.Entry
	for _, e := range entries {
		if isChallenge(e.Key) && path.Base(e.Key) == file && !e.Modified.Before(newest.Modified) {
			newest = e
		}
	}
	return newest.Value, err
}

// awaitGateways returns when all living gateways have dealt with the site of a challenge, and
// the colony has made its address records, if it makes any. They must have dealt with all other
// sites too: a reload ends the order, also when the authority has already issued the certificate.
func awaitGateways(ctx context.Context, r registry.Client, challenge []byte) {
	var c struct{ Identifier struct{ Value string } }
	if json.Unmarshal(challenge, &c) != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, gatewaysDeadline)
	defer cancel()
	for !gatewaysAreReady(ctx, r, c.Identifier.Value) {
		if wait.For(ctx, retryPause/2) != nil {
			return
		}
	}
}

// gatewaysAreReady is false after an error, as at a change of leader.
func gatewaysAreReady(ctx context.Context, r registry.Client, host string) bool {
	sites, err := r.List(ctx, registry.Sites)
	if err != nil {
		return false
	}
	var machines []spec.Machine
	if spec.HostingMachinesMethod.Query(ctx, r.Call, &machines) != nil {
		return false
	}
	behind := slices.ContainsFunc(machines, func(m spec.Machine) bool { return isBehind(m, host, sites) })
	return !behind && !awaitsRecord(machines, host)
}

func isBehind(m spec.Machine, host string, sites []registry.Entry) bool {
	if !m.Up || !m.Report.Allowed.Sites {
		return false
	}
	if m.Report.Gateway == nil {
		return true
	}
	hasHost := false
	tried := map[uint64]bool{}
	for _, s := range m.Report.Gateway.Sites {
		hasHost = hasHost || strings.EqualFold(hostOf(s.Name), host)
		tried[s.Version] = true
	}
	return !hasHost || slices.ContainsFunc(sites, func(e registry.Entry) bool { return !tried[e.Version] })
}

// awaitsRecord reports whether the colony has a DNS provider, and no address is known for host.
func awaitsRecord(machines []spec.Machine, host string) (provider bool) {
	for _, m := range machines {
		g := m.Report.Gateway
		if g == nil || g.DNS == nil {
			continue
		}
		made := slices.ContainsFunc(g.DNS.Names, func(n spec.DNSName) bool { return hostOf(n.Name) == host && len(n.Addresses) > 0 })
		if made || slices.ContainsFunc(g.Sites, func(s spec.SiteReport) bool { return hostOf(s.Name) == host && len(s.PointsTo) > 0 }) {
			return false
		}
		provider = true
	}
	return provider
}
