// This file chooses the pages that a health check expects to work, since a front page may refuse
// visitors by design. One is expected only if a gateway has seen it work, or has seen those of all
// the application's names work.

package deploy

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/source"
)

// chooseChecks replaces the paths of --check, if a request names any. An empty one removes them.
func chooseChecks(a *Application, s *spec.AppSpec, r *source.Request) error {
	if len(r.Checks) == 0 {
		return nil
	}
	s.Checks = nil
	for _, path := range r.Checks {
		if path != "" && !slices.Contains(s.Checks, path) {
			s.Checks = append(s.Checks, path)
		}
	}
	if err := spec.CheckPaths(s.Checks); err != nil {
		return refusal("%w", err)
	}
	if len(s.Checks) > 0 && len(s.Sites) == 0 {
		return refusal("--check names a page of the application's site; add --site, or leave --check out")
	}
	return nil
}

// expectFronts notes in a release which front pages must go on working. A rollback may lead to
// a release that never had one.
func expectFronts(ctx context.Context, a *Application, next *spec.ReleaseRecord, how controller.Request) error {
	if len(a.Live.Sites) == 0 || how.Keep || a.goesBack {
		return nil
	}
	var machines []spec.Machine
	if err := spec.HostingMachinesMethod.Query(ctx, a.Call, &machines); err != nil {
		return err
	}
	live := siteNames(a.Live)
	refuses := func(name string) bool { return !hasFront(a, machines, name) }
	allWork := !slices.ContainsFunc(live, refuses)
	next.Fronts = nil
	for _, name := range next.Spec.Sites {
		i := spec.FindSite(live, name)
		if allWork || i >= 0 && !refuses(live[i]) {
			next.Fronts = append(next.Fronts, name)
		}
	}
	return nil
}

// hasFront reports whether the live release gives a front page under a name. While the site fails,
// what was expected of that release counts.
func hasFront(a *Application, machines []spec.Machine, name string) bool {
	for _, m := range machines {
		r := m.SiteReport(spec.SiteKey(name))
		if r != nil && r.Answers() && r.Release.Number == a.Live.Release.Number {
			return !r.RefusesFront
		}
	}
	return a.Current != nil && spec.FindSite(a.Current.Fronts, name) >= 0
}
