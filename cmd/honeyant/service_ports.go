//go:build linux && !desk

// This file reads and shows who can reach a service. It refuses a flag that the leader would drop.

package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/internal/feature"
)

// readAccess puts the typed flags into the definition, before that is merged.
func (a *serviceAddition) readAccess(ctx context.Context, dir string) error {
	s := &a.def
	s.OpenPorts = a.openPort.Ports
	if a.openPort.All {
		s.PortAccess = spec.PortOpened
	}
	if len(s.OpenPorts)+len(s.AllowFrom) == 0 {
		return nil
	}
	at, err := placeService(ctx, a.call, dir)
	if err != nil {
		return err
	}
	s.AllowFrom, err = spec.CleanCallers(s.AllowFrom, at.mount)
	if err != nil {
		return command.Usage(err)
	}
	return needLevel(ctx, a.call, feature.NamedPorts, "--allow-from and a list of ports")
}

// checkAccess judges the merged definition.
func (a *serviceAddition) checkAccess(ctx context.Context, named spec.Named) error {
	s := &a.def
	if s.Recipe != "" && (named.Has("open-port") || named.Has("allow-from")) && len(s.AccessFlags("")) > 0 {
		return command.Usagef("a database listens only at 127.0.0.1, and each program on the colony's machines reaches it with its password. " +
			"Leave --open-port and --allow-from out; from elsewhere, use ssh -L")
	}
	if s.Recipe != "" {
		s.PortAccess, s.OpenPorts, s.AllowFrom = "", nil, nil
	}
	if !named.Has("allow-from") {
		return nil
	}
	notes, err := deploy.CheckCallers(ctx, a.registry(), nil, s.AllowFrom)
	for _, text := range notes {
		printWarning(text)
	}
	return err
}

// checkLogins refuses a new bare --open-port behind a site that has a login.
func (a *serviceAddition) checkLogins(ctx context.Context, dir string, old spec.Service) error {
	if !a.def.Opening().All || old.Opening().All {
		return nil
	}
	sites, err := registry.ListJSON[spec.Site](ctx, a.registry(), registry.Sites)
	if slices.ContainsFunc(sites, func(s spec.Site) bool { return len(s.Login) > 0 && strings.HasPrefix(s.Follow, dir+":") }) {
		return command.Usage(deploy.ErrLoginSkipped)
	}
	return err
}

// checkNewLogins refuses a new login before a service that has a bare --open-port.
func (b siteClient) checkNewLogins(ctx context.Context, sites []spec.Site, earlier []storedSite) error {
	for _, typed := range sites {
		s, _ := b.stored(typed) // the change reports that
		hadIt := func(old storedSite) bool { return old.Follow == s.Follow && len(old.Login) > 0 }
		if s.Follow == "" || len(s.Login) == 0 || slices.ContainsFunc(earlier, hadIt) {
			continue
		}
		services, err := registry.ListJSON[spec.Service](ctx, b.registry(), registry.Services)
		if err != nil {
			return err
		}
		for _, one := range services {
			if one.Opening().All && strings.HasPrefix(s.Follow, one.Path+":") {
				return command.Usagef("first change the service in %s: %w", b.mount()+one.Path, deploy.ErrLoginSkipped)
			}
		}
	}
	return nil
}

// showAccess follows the service's address.
func (a *serviceAddition) showAccess(w io.Writer) {
	s := &a.def
	if s.Recipe != "" {
		return
	}
	if s.Port != 0 && !s.AdmitsAll() {
		who := append([]string{"its sites", "root"}, spec.TypedCallers(s.AllowFrom, a.at.mount)...)
		command.Printf(w, "It admits only %s. To admit an application, add --allow-from APP.\n", spec.Listed(who))
	}
	if line := deploy.ServicePorts(a.at.local(), s).ClosedLine(); line != "" {
		command.PrintText(w, "", line)
	}
}

// showOpenings follows the table of services.
func showOpenings(w io.Writer, all []deploy.ListedService) {
	for _, s := range all {
		if s.Definition == nil {
			continue
		}
		if flags := s.Definition.AccessFlags(strings.TrimSuffix(s.Path, s.Definition.Path)); len(flags) > 0 {
			fmt.Fprintln(w, command.Clean(s.Path+" has "+strings.Join(flags, " ")))
		}
	}
}
