// This file decides whether a change has broken a site. That needs three things: no gateway serves
// the site, one that did before reports a failure, and the change could be the cause.

package controller

import (
	"cmp"
	"hash/crc32"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
)

const (
	// LoadPatience allows for a gateway that is still being installed.
	LoadPatience = 45 * time.Second
	// probeTime is how long the gateways take to ask each site again, and to report that.
	probeTime = 35 * time.Second
	// providerPatience lets each of three gateways try a provider that does not answer.
	providerPatience = time.Minute
)

// siteFault is why one gateway does not serve a site.
type siteFault struct {
	machine *spec.Machine
	problem *spec.Problem
	probed  bool // it may lie behind the gateway
}

// site returns the IDs of the gateways that serve a site, and the known faults of the others.
func (l *look) site(e registry.Entry) (on []string, faults []siteFault) {
	for _, g := range l.gateways {
		switch r := g.report(e); {
		case r == nil, r.Refused && (r.Served || r.Shadowed):
		case r.Refused:
			faults = append(faults, siteFault{g.Machine, r.Problem, false})
		case r.NeedsCertificate && r.CertificateUntil.IsZero():
			faults = append(faults, siteFault{g.Machine, &spec.Problem{Text: cmp.Or(r.CertificateError, "it has no certificate")}, false})
		case r.Problem != nil && g.Report.Stalled:
		case r.Problem != nil:
			faults = append(faults, siteFault{g.Machine, r.Problem, true})
		case r.Served && r.Probed:
			on = append(on, g.ID)
		}
	}
	return on, faults
}

func noted(h health, notes spec.Notes) (v checkResult) {
	for _, n := range notes {
		v = v.and(because(h, n.Sentence(), n.Do))
	}
	return v
}

// loading waits for the gateways to try the changed sites. One that comes later refuses for itself.
// A dropped site needs no wait: each gate stays closed until its gateway has unloaded the site.
func (h *evaluation) loading() checkResult {
	var refusals spec.Notes
	var pending bool
	for _, s := range h.steps {
		if !s.isSite() || s.dropsSite() || h.trial.Worked {
			continue
		}
		_, wasServed := h.trial.Served[s.Key]
		for _, g := range h.now.gateways {
			switch r := g.report(h.state.entries[s.Key]); {
			case g.Report.Gateway == nil && g.Report.GatewayProblem != nil:
			case r == nil, wasServed && !r.Refused && !r.Probed:
				pending = true
			case r.Refused && s.reversible() && !(h.trial.Import && r.Shadowed):
				refusals.Add(r.Name+" cannot be served", g.Name, r.Problem)
			}
		}
	}
	if pending && h.clocks.age < LoadPatience {
		return checkResult{health: unknown}
	}
	return noted(broken, refusals)
}

// visitors judges the sites that were served before the change. Of several changes that may have
// caused a failure, the newest answers for it.
func (h *evaluation) visitors() checkResult {
	var notes spec.Notes
	for _, key := range slices.Sorted(maps.Keys(h.trial.Served)) {
		if h.deploys(key) {
			continue
		}
		e := h.state.entries[key]
		on, faults := h.now.site(e)
		faults = slices.DeleteFunc(faults, func(f siteFault) bool { return !slices.Contains(h.trial.Served[key].On, f.machine.ID) })
		if len(on) > 0 || len(faults) == 0 || h.now.blamed[key] || !h.mayCause(e, faults) {
			continue
		}
		h.now.blamed[key] = true
		for _, f := range faults {
			notes.Add(decode[spec.Site](e.Value).Name+" fails", f.machine.Name, f.problem)
		}
	}
	return noted(failing, notes)
}

func (h *evaluation) mayCause(e registry.Entry, faults []siteFault) bool {
	site := decode[spec.Site](e.Value)
	f, before := faults[0], h.trial.Served[e.Key]
	application := f.probed && (site.PHP != "" || site.Follow != "" || len(site.To) > 0)
	switch {
	case f.problem == nil, f.problem.IsMissingDirectory(), application && h.now.lostService(&h.trial.plan):
		return false
	case slices.ContainsFunc(h.steps, func(s step) bool { return s.Key == e.Key && s.reversible() }):
		return true
	case crc32.ChecksumIEEE(e.Value) != before.CRC: // it was changed since
		return false
	case application && len(site.To) > 0 && len(faults) < len(before.On): // its origin's machine may be gone
		return false
	case !application:
		return slices.ContainsFunc(h.steps, step.reshapesSite)
	}
	return slices.ContainsFunc(h.steps, func(s step) bool { return s.isService() && mayNeed(site, s) })
}

// reshapesSite is false for a site that only gets another release, which no gateway has to load.
func (s step) reshapesSite() bool {
	before, after := decode[spec.Site](s.Before), decode[spec.Site](s.After)
	before.Release = after.Release
	return s.isSite() && (!s.isDeployed() || !reflect.DeepEqual(before, after))
}

// mayNeed leaves out a new password or port. Applications fail until a person has told them.
// A release answers only for the sites that lead to it.
func mayNeed(site spec.Site, s step) bool {
	before, after := decode[spec.Service](s.Before), decode[spec.Service](s.After)
	sameAccess := before.Port != 0 && before.Port == after.Port && before.Verifier == after.Verifier
	return site.Follow == followed(before) || sameAccess && after.Release.App == ""
}

// isFollowed reports whether a site that was served passes its requests to a service. One that
// is deployed with it does not count: the gateways ask that every second.
func (h *evaluation) isFollowed(s step) bool {
	before, after := decode[spec.Service](s.Before), decode[spec.Service](s.After)
	for key := range h.trial.Served {
		if to := decode[spec.Site](h.state.entries[key].Value).Follow; !h.deploys(key) && (to == followed(before) || to == followed(after)) {
			return true
		}
	}
	return false
}

// provider waits until one gateway has used the DNS provider, or all have failed to.
func (h *evaluation) provider() checkResult {
	var refused *spec.Problem
	var pending bool
	for _, m := range h.now.gateways {
		switch g := m.Report.Gateway; {
		case !m.Heard || g == nil:
		case g.DNS == nil || g.DNS.Version != h.state.entries[spec.DNSProviderKey].Version || !g.DNS.Asked:
			pending = true
		case g.DNS.Refused:
			refused = g.DNS.Problem
		default:
			return checkResult{}
		}
	}
	switch late := h.clocks.age >= providerPatience; {
	case refused != nil && (late || !pending):
		return because(broken, "the gateways cannot use the provider: "+refused.Text, "")
	case late:
		return checkResult{health: untried}
	}
	return checkResult{health: unknown}
}
