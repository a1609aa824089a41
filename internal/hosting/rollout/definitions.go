// An application runs as ordinary sites and one service.
//
// Invariant: all of them get the same release in one change. A site that is to go never serves
// that release without its login.

package rollout

import (
	"fmt"
	"path"
	"slices"

	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/changes"
	"github.com/honeyant/honeyant/internal/hosting/failover"
	"github.com/honeyant/honeyant/internal/hosting/source"
	"github.com/honeyant/honeyant/internal/util/feature"
)

func needsUser(kind hosting.AppKind) bool {
	return kind == hosting.PHPApp || kind == hosting.CommandApp
}

func hasService(kind hosting.AppKind) bool {
	return kind == hosting.CommandApp || kind == hosting.ComposeApp
}

// definitions returns the change that runs a release as a user.
func (a *Application) definitions(named hosting.Release, spec *hosting.AppSpec, uid uint32) changes.Request {
	r := changes.Request{Replace: true}
	if hasService(spec.Kind) {
		r.Services = []hosting.Service{service(named, spec, uid)}
	}
	for _, name := range spec.Sites {
		s := site(named, spec, uid)
		s.Name, s.SiteOptions = name, spec.Options
		s.Internal = spec.Internal && s.TLS()
		r.Sites = append(r.Sites, s)
	}
	r.Sites = hosting.Respell(r.Sites, siteNames(a.Live))
	for _, old := range dropped(a.Live, spec) {
		if a.Level >= feature.Procedures {
			r.Drop = append(r.Drop, old.Key())
			continue
		}
		s := site(named, spec, uid) // an older leader drops none, so it stays until the release works
		s.Name, s.Internal, s.SiteOptions = old.Name, old.Internal, old.SiteOptions
		if len(spec.Options.Login) > 0 {
			s.SiteOptions = spec.Options
		}
		r.Sites = append(r.Sites, s)
	}
	return r
}

// dropped returns the live sites that a spec lacks.
func dropped(live hosting.LiveApp, spec *hosting.AppSpec) []hosting.Site {
	return slices.DeleteFunc(slices.Clone(live.Sites), func(s hosting.Site) bool { return hosting.FindSite(spec.Sites, s.Name) >= 0 })
}

func site(named hosting.Release, spec *hosting.AppSpec, uid uint32) hosting.Site {
	dir := hosting.AppDir(named.App)
	s := hosting.Site{Release: named}
	switch spec.Kind {
	case hosting.StaticApp:
		s.Root, s.Private = path.Join(dir, spec.Public), spec.Private
	case hosting.PHPApp:
		s.PHP, s.Home, s.UID = path.Join(dir, spec.Public), dir, uid
		s.Private = spec.Private
	default:
		s.Follow = fmt.Sprint(dir, ":", spec.Port)
	}
	return s
}

func service(named hosting.Release, spec *hosting.AppSpec, uid uint32) hosting.Service {
	s := hosting.Service{
		Path: hosting.AppDir(named.App), Port: spec.Port, Command: spec.Command, Release: named,
		PortAccess: spec.PortAccess, OpenPorts: spec.OpenPorts, AllowFrom: spec.AllowFrom,
		StopSignal: "TERM", StopTimeout: failover.DefaultStopTimeout, Timeout: failover.DefaultTimeout,
	}
	if spec.Kind == hosting.ComposeApp {
		s.Command = source.ComposeCommand(named.App)
		return s
	}
	s.SetOwnUser(uid)
	if isOwnProgram(spec.Command[0]) { // the machines look for a program before the release is installed
		s.Command = append([]string{"env"}, spec.Command...)
	}
	return s
}
