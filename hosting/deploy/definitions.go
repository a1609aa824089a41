// This file builds the sites and the service of a release, which are all stored in one change. A
// site that is being removed never serves the new release without its login.

package deploy

import (
	"fmt"
	"path"
	"slices"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/supervisor"
)

func needsUser(kind spec.AppKind) bool {
	return kind == spec.PHPApp || kind == spec.CommandApp
}

func hasService(kind spec.AppKind) bool {
	return kind == spec.CommandApp || kind == spec.ComposeApp
}

// definitions returns the change that runs a release as a user.
func (a *Application) definitions(named spec.Release, appSpec *spec.AppSpec, uid uint32) controller.Request {
	r := controller.Request{Replace: true}
	if hasService(appSpec.Kind) {
		r.Services = []spec.Service{supervisor.Definition(named, appSpec, uid)}
	}
	for _, name := range appSpec.Sites {
		s := site(named, appSpec, uid)
		s.Name = name
		s.Internal = appSpec.Internal && s.TLS()
		r.Sites = append(r.Sites, s)
	}
	r.Sites = spec.Respell(r.Sites, siteNames(a.Live))
	for _, old := range dropped(a.Live, appSpec) {
		r.Drop = append(r.Drop, old.Key())
	}
	return r
}

// dropped returns the live sites that a spec lacks.
func dropped(live spec.LiveApp, appSpec *spec.AppSpec) []spec.Site {
	return slices.DeleteFunc(slices.Clone(live.Sites), func(s spec.Site) bool { return spec.FindSite(appSpec.Sites, s.Name) >= 0 })
}

func site(named spec.Release, appSpec *spec.AppSpec, uid uint32) spec.Site {
	dir := spec.AppDir(named.App)
	s := spec.Site{Release: named, SiteOptions: appSpec.Options}
	switch appSpec.Kind {
	case spec.StaticApp:
		s.Root, s.Private = path.Join(dir, appSpec.Public), appSpec.Private
	case spec.PHPApp:
		s.PHP, s.Home, s.UID = path.Join(dir, appSpec.Public), dir, uid
		s.Private = appSpec.Private
	default:
		s.Follow = fmt.Sprint(dir, ":", appSpec.Port)
	}
	return s
}
