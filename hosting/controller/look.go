// This file gathers the machines' reports by which a change is judged. A report counts only if it
// is fresh, and about the stored version.

package controller

import (
	"context"
	"hash/crc32"
	"slices"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/failover"
)

// look is what the leader hears at one moment.
type look struct {
	machines []spec.Machine
	gateways []gateway // of the machines that are up and allow sites
	status   []api.ServiceStatus
	// blamed has the failing sites for which a newer change answers.
	blamed map[string]bool
}

type gateway struct {
	*spec.Machine
	sites map[string]*spec.SiteReport // by key
}

func (k *Coordinator) look(ctx context.Context) (*look, error) {
	l := &look{blamed: map[string]bool{}}
	if err := spec.HostingMachinesMethod.Query(ctx, k.Call, &l.machines); err != nil {
		return nil, err
	}
	for i := range l.machines {
		if m := &l.machines[i]; m.Up && m.Report.Allowed.Sites {
			l.gateways = append(l.gateways, gateway{m, m.SiteReports()})
		}
	}
	if !slices.ContainsFunc(l.machines, func(m spec.Machine) bool { return m.Report.Allowed.Services }) {
		return l, nil
	}
	return l, api.ServiceListMethod.Query(ctx, k.Call, &l.status)
}

// report returns nil unless the gateway has tried that version of a site.
func (g gateway) report(e registry.Entry) *spec.SiteReport {
	if r := g.sites[e.Key]; r != nil && r.Version == e.Version {
		return r
	}
	return nil
}

// service prefers the entry with runners. The scheduler remembers a replaced directory for a while.
func (l *look) service(path string) (s api.ServiceStatus) {
	for _, found := range l.status {
		if found.Path == path && !hasRunner(&s) && len(s.Standby) == 0 {
			s = found
		}
	}
	return s
}

// hasRunner reports whether a service has an owner whose runner is heard.
func hasRunner(s *api.ServiceStatus) bool { return s.Node != "" && s.State != failover.Silent }

// noteWell enters into a plan what must go on working.
func (l *look) noteWell(b *registryState, p *plan) {
	for _, s := range l.status {
		if s.State == failover.Running && !p.has(spec.ServiceKey(s.Path)) {
			p.Running = append(p.Running, s.Path)
		}
	}
	for key, e := range b.entries {
		if on, _ := l.site(e); len(on) > 0 {
			p.Served[key] = witness{crc32.ChecksumIEEE(e.Value), on}
		}
	}
	if !p.reversible() || p.has(spec.DNSProviderKey) {
		p.Served = nil
	}
}

// lostService reports whether one that is no part of a plan has stopped since that was made.
func (l *look) lostService(p *plan) bool {
	return slices.ContainsFunc(p.Running, func(path string) bool { return l.service(path).State != failover.Running })
}
