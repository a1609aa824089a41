//go:build linux && !desk

// This file lists, on the member, the public addresses of the gateways that serve a deployed site.

package main

import (
	"context"
	"net/netip"
	"slices"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/hosting/source"
)

// findEntrances returns none if the colony does not answer. The release is live in any case.
func findEntrances(ctx context.Context, a *deploy.Application) []source.Entrance {
	b := siteClient{call: a.Call, mounts: []string{a.Mount}}
	stored, _ := b.list(ctx)
	gateways, _ := b.gateways(ctx)
	var states []siteState
	for _, s := range stored {
		if s.Release.App != a.App.Name {
			continue
		}
		state := stateOf(s.Site, s.entry.Version, gateways)
		isOld := slices.ContainsFunc(a.Live.Sites, func(old spec.Site) bool { return old.Key() == s.Key() })
		if !isOld || state.DNS.State != "elsewhere" { // behind a proxy, a firewall may admit only that
			states = append(states, state)
		}
	}
	return entrancesOf(states, gateways)
}

func entrancesOf(states []siteState, gateways []spec.Machine) (all []source.Entrance) {
	add := func(m spec.Machine, ip netip.Addr, site spec.Site) {
		at := netip.AddrPortFrom(ip, uint16(site.Port()))
		if !slices.ContainsFunc(all, func(e source.Entrance) bool { return e.Address == at }) {
			all = append(all, source.Entrance{Machine: m.Label(), Address: at, Site: site.Name})
		}
	}
	for i, addresses := range spec.VisitorAddresses(gateways) {
		for _, s := range states {
			if s.Gateways[i].State != "serving" {
				continue
			}
			for _, ip := range addresses {
				if s.Port() == 443 { // port 80 redirects visitors there
					add(gateways[i], ip, spec.Site{Name: "http://" + s.Name})
				}
				add(gateways[i], ip, s.Site)
			}
		}
	}
	return all
}
