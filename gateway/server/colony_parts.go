// The colony's sites need more of it than their definitions. Those parts run exactly as long as the
// machine consents, and none of them may keep the gateway from starting.

package server

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/gateway/credentials"
	"github.com/honeyant/honeyant/gateway/dnsrecords"
)

var errWildcard = &fault{"public authorities sign a wildcard only after a DNS challenge, which the gateway cannot answer",
	"Add each name by itself, or add the wildcard with --internal."}

type parts struct {
	ctx         context.Context // ends with the consent
	f           *follower
	credentials *credentials.Colony // nil until the first site
	dns         *dnsrecords.Updater
}

func startParts(ctx context.Context, f *follower) *parts {
	return &parts{ctx: ctx, f: f, dns: dnsrecords.Start(ctx, f.registry, f.d.Log)}
}

func (p *parts) close() {
	if p.credentials != nil {
		p.credentials.Close()
	}
}

// usersFileIn returns the users file of the colony's sites, in the follower's directory.
func usersFileIn(dir string) string { return filepath.Join(dir, "users") }

// configure gives the colony's sites its users and certificates, in Caddy's JSON.
func (p *parts) configure(config []byte, sites []colonySite) (_ []byte, err error) {
	switch {
	case len(sites) == 0:
		return config, nil
	case p == nil:
		return nil, errors.New("the colony's sites are just being withdrawn; try again")
	case p.credentials == nil:
		if p.credentials, err = credentials.Start(p.ctx, p.f.registry, p.f.dir, p.f.d.Log); err != nil {
			return nil, err
		}
		p.credentials.Observe(credentials.Observer{Addresses: p.dns.Addresses, Failed: p.f.monitor.certificates.note})
	}
	if needsFolders(sites, p.f.wanted) {
		if config, err = withFolders(config, p.credentials.UsersFile()); err != nil {
			return nil, err
		}
	}
	var names, private []string
	for _, s := range sites {
		names = append(names, s.site.Name)
		if s.privateWildcard() {
			private = append(private, s.site.Name)
		} else if !credentials.CanCertify(config, s.site.Name) {
			return nil, errWildcard
		}
	}
	return p.credentials.Apply(p.ctx, config, p.f.listed.Load().Mount, names, private...)
}

// report adds what the parts know. It must not wait.
func (p *parts) report(r *spec.GatewayReport) { p.dns.Report(r) }
