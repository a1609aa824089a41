// This file finds a Compose project's port, using the environment that the release will have.

package deploy

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

func (a *Application) findPort(ctx context.Context, next *spec.ReleaseRecord, r *source.Request) error {
	s := &next.Spec
	if s.Kind != spec.ComposeApp {
		return nil
	}
	if s.Dockerfile {
		return findImagePort(ctx, a, next, r)
	}
	project, err := readProject(ctx, a, next, r)
	if err != nil {
		return err
	}
	published := project.Entries()
	switch {
	case len(s.Sites) > 0:
		s.Port, published, err = project.PublishedPort(a.App.Name, s.AskedPort)
	case s.AskedPort != 0:
		s.Port, err = project.PortWithoutSite(s.AskedPort)
	}
	if err != nil {
		return refusal("%w", err)
	}
	if err := a.checkPublished(ctx, published); err != nil {
		return err
	}
	if err := checkOtherTargets(ctx, a, next, r, project.Claims(published)); err != nil {
		return err
	}
	a.Ports = surveyProject(project, published, s.Opening())
	if len(s.Sites) > 0 {
		a.Ports = a.Ports.withSite(s.Port)
	}
	if len(r.OpenPorts) > 0 && len(a.Ports.idle) > 0 && !s.InPlace { // in place, a file of the colony may add ports
		return refusal("%s", a.Ports.ClosedLine())
	}
	v := a.variables(s, r.Database)
	v.tellOfFixed(project)
	v.tellOfUnused(project.Unused(r.Compose, a.projectDotEnv(s)))
	return nil
}

// checkPublished refuses a port with which the project would keep a service off its machine.
func (a *Application) checkPublished(ctx context.Context, published []source.ComposePort) error {
	services, err := registry.ListJSON[spec.Service](ctx, a.registry(), registry.Services)
	if err != nil {
		return err
	}
	for _, s := range services {
		takes := func(p source.ComposePort) bool { return !p.UDP && p.Published != 0 && p.Published == s.Port }
		if at := slices.IndexFunc(published, takes); at >= 0 && s.Release.App != a.App.Name {
			return refusal("the Compose file publishes the port %d of %s, which the service %s needs on each machine. "+
				"Remove that port, or give it another number; the containers reach each other without it", s.Port, published[at].Service, a.Mount+s.Path)
		}
	}
	return nil
}

// projectDotEnv returns the .env that the next release will have, which may be the live one's.
func (a *Application) projectDotEnv(s *spec.AppSpec) []byte {
	if a.dotEnv != nil || !s.DotEnv {
		return a.dotEnv
	}
	tree, err := a.tree()
	if err != nil {
		return nil
	}
	defer tree.Close()
	m := a.currentManifest(tree)
	if m == nil {
		return nil
	}
	e, _ := m.Find(source.EnvFile)
	return dotEnvText(tree.Store, a.dotEnvs, e)
}

func (v *variables) tellOfFixed(project *source.ComposeProject) {
	if !v.hasDatabase {
		return
	}
	if fixed := project.Fixes(spec.DatabaseVariables); len(fixed) > 0 {
		v.notice("The Compose file sets %s itself, and wins over --db. To use the colony's database, remove that setting.", spec.Listed(fixed))
	}
}

// tellOfUnused leaves out what the colony itself gives to the containers.
func (v *variables) tellOfUnused(names []string) {
	names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(spec.DatabaseVariables, name) && v.hasDatabase })
	if !v.spec.AllVariables && len(names) > 0 {
		v.notice("No container gets %s in its environment. To pass a variable on, list it in the service of the Compose file, as in: environment: [%s]",
			spec.Listed(names), names[0])
	}
}
