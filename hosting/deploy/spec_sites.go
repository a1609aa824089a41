// This file chooses an application's host names. A deploy only adds names, and `site rm` removes
// them. All names have the same flags, so a new one gets the login too.

package deploy

import (
	"slices"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

// chooseSites adds the names and the sites' flags of a request to the spec before.
func chooseSites(s *spec.AppSpec, r *source.Request, live spec.LiveApp) error {
	if len(r.Sites) > 0 && len(live.Sites) == 0 { // `site rm` cannot remove a name that is not live
		s.Sites = nil
	}
	for _, name := range r.Sites {
		if spec.FindSite(s.Sites, name) < 0 {
			s.Sites = append(slices.Clip(s.Sites), name)
		}
	}
	typed := spec.Site{Internal: r.Internal, SiteOptions: r.Options}
	if len(s.Sites) == 0 && (typed.Internal || typed.IsAdjusted()) {
		return refusal("the application has no site to adjust; name one, such as --site example.org")
	}
	merged, err := typed.Merge(spec.Site{Internal: s.Internal, SiteOptions: s.Options}, r.Named)
	if err != nil {
		return refusal("%w", err)
	}
	if err := checkUnnamedSites(r.Sites, merged, live); err != nil {
		return err
	}
	s.Internal, s.Options = merged.Internal, merged.SiteOptions
	return nil
}

// checkUnnamedSites refuses flags for a new name that would break or open the other names.
func checkUnnamedSites(named []string, next spec.Site, live spec.LiveApp) error {
	known := siteNames(live)
	if !slices.ContainsFunc(named, func(name string) bool { return spec.FindSite(known, name) < 0 }) {
		return nil
	}
	for _, old := range live.Sites {
		var harm string
		switch {
		case spec.FindSite(named, old.Name) >= 0:
			continue
		case old.TLS() && !old.Internal && next.Internal:
			harm = "get an internal certificate, which browsers do not trust"
		case old.Internal && !next.Internal:
			harm = "lose its internal certificate"
		case len(old.Login) > 0 && len(next.Login) == 0:
			harm = "lose its login"
		default:
			continue
		}
		return refusal("all names of an application have the same flags, so %s would %s. "+
			"For a second application, choose another --name. To change all names, give each with --site", old.Name, harm)
	}
	return nil
}

// noticeSites says what a deploy does to visitors without having been told so.
func noticeSites(a *Application, s *spec.AppSpec, r *source.Request) {
	if len(a.Live.Sites) > 0 {
		if text := a.Live.Sites[0].LockedOut(s.Options); text != "" {
			a.notice("%s", text)
		}
	} else if len(r.Sites) == 0 && len(s.Sites) > 0 && a.App.Worked != 0 {
		a.notice("The application has no site now. This deploy publishes it again at %s.", spec.Listed(s.Sites))
	}
}
