// This file lists the packages that a new machine needs for the colony's live applications and
// services.

package supply

import (
	"context"
	"maps"
	"slices"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
)

// ColonyNeeds returns the needs of a colony's sites, services and applications.
func ColonyNeeds(ctx context.Context, colony registry.Client) (needs []string, _ error) {
	sites, err := registry.ListJSON[spec.Site](ctx, colony, registry.Sites)
	if err != nil {
		return nil, err
	}
	services, err := registry.ListJSON[spec.Service](ctx, colony, registry.Services)
	if err != nil {
		return nil, err
	}
	for name, live := range spec.GroupByApp(sites, services) {
		more, err := appNeeds(ctx, colony, name, live.Release.Number)
		if err != nil {
			return nil, err
		}
		needs = append(needs, more...)
	}
	needs = append(needs, handMadeNeeds(sites, services)...)
	slices.Sort(needs)
	return slices.Compact(needs), nil
}

func appNeeds(ctx context.Context, colony registry.Client, name string, number int) ([]string, error) {
	app, err := spec.LoadApp(ctx, colony, name)
	if err != nil {
		return nil, err
	}
	release, err := spec.LoadRelease(ctx, colony, name, number)
	if err != nil {
		return nil, err
	}
	recipe := ""
	if app.Database != nil {
		recipe = app.Database.Recipe
	}
	s := &release.Spec
	needs := spec.AppNeeds(s.Kind, s.Command, recipe)
	if s.Kind == spec.ComposeApp { // its lines run in containers
		return needs, nil
	}
	lines := append(slices.Collect(maps.Values(s.Workers)), s.Build, s.Migration.Line)
	return append(needs, spec.LineNeeds(lines...)...), nil
}

// handMadeNeeds covers `site add` and `service add`. Such a PHP site may use any of the databases.
func handMadeNeeds(sites []spec.Site, services []spec.Service) (needs []string) {
	hasPHP := false
	for _, site := range sites {
		if site.PHP == "" || site.Release.App != "" {
			continue
		}
		hasPHP = true
		if site.UID == 0 {
			needs = append(needs, spec.NeedSharedPHP)
		} else {
			needs = append(needs, spec.NeedPHP)
		}
	}
	for _, service := range services {
		kind := spec.CommandApp
		if hasPHP && service.Recipe != "" {
			kind = spec.PHPApp
		}
		needs = append(needs, spec.AppNeeds(kind, service.Command, service.Recipe)...)
	}
	return needs
}
