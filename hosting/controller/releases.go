// This file judges a new release by the gateways' probes. Probes of earlier releases do not count,
// nor do certificates or DNS.

package controller

import (
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

const (
	// errorPatience is how long a release may answer with errors, unless it has a chosen trial.
	errorPatience = 15 * time.Second
	// staticSteady replaces Steady for static files. They have no program that could fail soon
	// after its start, so more probes would only repeat the first answers.
	staticSteady = time.Second
)

// releaseClocks are what this leader has seen of one site of a release.
type releaseClocks struct {
	erring  time.Duration // for which it has answered only with errors
	waiting time.Duration // for gateways that have not judged it, while no install was under way
}

// isDeployed reports whether the step is a site that runs a release.
func (s step) isDeployed() bool {
	r := decode[spec.Site](s.After).Release
	return s.isSite() && r.App != "" && !r.Paused
}

// isStatic reports whether the step is a site that only serves files.
func (s step) isStatic() bool {
	site := decode[spec.Site](s.After)
	return site.Root != "" && site.PHP == "" && site.Follow == ""
}

// deploys reports whether a site belongs to an application that the change deploys. It may be one
// that the deploy is about to remove.
func (h *evaluation) deploys(key string) bool {
	app := func(site []byte) string { return decode[spec.Site](site).Release.App }
	own := app(h.state.entries[key].Value)
	return own != "" && slices.ContainsFunc(h.steps, func(s step) bool { return s.isDeployed() && app(s.After) == own })
}

// poll is what the gateways say of one site of a release.
type poll struct {
	good, closed, pending int
	unanswered            int // of those with errors
	errors, uninstalled   spec.Notes
}

func (h *evaluation) poll(s step) (p poll) {
	site := decode[spec.Site](s.After)
	for _, g := range h.now.gateways {
		gate, r := g.Report.Gate(site.Release.App), g.report(h.state.entries[s.Key])
		switch {
		case gate.Release != site.Release:
			p.pending++
		case gate.Problem != nil:
			p.uninstalled.Add(fmt.Sprintf("Release %d cannot be installed", site.Release.Number), g.Name, gate.Problem)
		case !gate.State.Runs():
			p.closed++
		case g.Report.Gateway == nil && g.Report.GatewayProblem != nil, r != nil && r.Refused:
		case r == nil, r.Release != site.Release, r.ReleaseProblem() != nil && g.Report.Stalled:
			p.pending++
		case r.ReleaseProblem() != nil:
			p.errors.Add(site.Name+" fails", g.Name, r.ReleaseProblem())
			if r.Unanswered {
				p.unanswered++
			}
		default:
			p.good++
		}
	}
	return p
}

// releases judges the sites of applications, given the health of their service. Probes pass a gate
// only after an answer. So their errors count also if the service fails again, as a container does
// that its engine keeps restarting.
func (h *evaluation) releases(service health) (v checkResult) {
	for _, s := range h.steps {
		switch {
		case !s.isDeployed():
		case service == well, service == failing && !h.trial.Worked && len(h.poll(s).errors) > 0:
			v = v.and(h.release(s))
		default:
			delete(h.clocks.releases, s.Key)
		}
	}
	return v
}

func (h *evaluation) release(s step) checkResult {
	if h.clocks.releases[s.Key] == nil {
		h.clocks.releases[s.Key] = &releaseClocks{}
	}
	seen, p := h.clocks.releases[s.Key], h.poll(s)
	erring := seen.erring
	seen.erring = 0
	if p.closed == 0 || p.good > 0 {
		seen.waiting += h.clocks.tick
	}
	if h.keepsVisitors() && len(p.errors) > 0 { // each gateway has tried the copy that its visitors would get
		p.good = 0
	}
	awaited := p.pending+p.closed > 0 && seen.waiting < LoadPatience && !h.trial.Worked
	switch {
	case p.good > 0 && !awaited:
		return checkResult{}
	case p.good > 0:
		return checkResult{health: unknown}
	case len(p.errors) > 0 && h.lostDatabase():
		return noted(slow, p.errors)
	case len(p.errors) > 0:
		seen.erring = erring + h.clocks.tick
		if seen.erring >= errorPatience && !h.trial.Patient {
			var advice string
			if decode[spec.Site](s.After).Follow != "" { // PHP and static files have no start
				advice = "If it needs longer to start, add --trial 10m."
			}
			return noted(broken, p.errors[:min(len(p.errors), 3)]).and(because(broken, "It has answered only with errors.", advice))
		}
		return noted(failing, p.errors)
	case h.trial.Worked: // the machines have changed, not the release
		return checkResult{health: unknown}
	case p.closed > 0:
		return because(slow, "Its requests still wait for the release.", "See: honeyant status")
	case awaited:
		return checkResult{health: unknown}
	case len(p.uninstalled) > 0:
		return noted(broken, p.uninstalled)
	case len(h.now.gateways) == 0:
		return because(untried, "No machine serves sites.", "Run on each that should: honeyant node allow sites")
	case seen.waiting < max(LoadPatience, h.trial.Trial): // a gateway may be about to start
		return checkResult{health: unknown}
	}
	return because(untried, "No gateway has tried it.", "See: honeyant site ls")
}

// serviceAndApp refuses a plain service among the files of an application. A deploy would change
// them while it runs.
func (r *rules) serviceAndApp(s *spec.Service, site *spec.Site) error {
	app := site.Release.App
	dir := spec.AppDir(app)
	if app == "" || s.Release.App != "" || !Within(s.Path, dir) && !Within(dir, s.Path) {
		return nil
	}
	return invalid("the service %s would have files of the application %s; choose another directory or name", r.mount+s.Path, app)
}
