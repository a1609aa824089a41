//go:build linux && !desk

// The colony's sites are definitions in its registry, which the gateways follow. These commands
// change the definitions, and say only what the gateways have reported.

package main

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/internal/parse"
)

func newSite(o *options) *cobra.Command {
	c := &cobra.Command{Use: "site", Short: "Serve sites, drives, S3 and SFTP from every gateway"}
	c.AddCommand(siteAdd(o), siteList(o), siteRemove(o), siteImport(o), siteDNS(o))
	return c
}

// siteClient is what the commands need of a colony.
type siteClient struct {
	call   daemonCall
	mounts []string // of this machine
}

func (o *options) siteClient(ctx context.Context) (b siteClient, err error) {
	b.call = o.client().Call
	b.mounts, err = mountPoints(ctx, b.call)
	return b, err
}

func (b siteClient) registry() registry.Client { return registry.Client{Call: b.call} }

func (b siteClient) machines(ctx context.Context) (all []spec.Machine, err error) {
	err = spec.HostingMachinesMethod.Query(ctx, b.call, &all)
	return all, err
}

// gateways returns the machines that allow sites.
func (b siteClient) gateways(ctx context.Context) ([]spec.Machine, error) {
	return controller.Gateways(ctx, b.call)
}

// flags returns a site's flags with this machine's paths.
func (b siteClient) flags(s spec.Site) string {
	if len(b.mounts) > 0 {
		s = s.At(b.mounts[0])
	}
	return s.Flags()
}

func siteRemove(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "rm NAME...", Short: "Stop serving a site on all gateways", Args: cobra.MinimumNArgs(1),
		Long:    "Files, users and certificates stay. A gateway that is down drops the site when it reaches the colony again.",
		Example: "  honeyant site rm files.example.org\n  honeyant site rm sftp",
		RunE: func(cmd *cobra.Command, names []string) error {
			b, _ := o.siteClient(cmd.Context()) // a removal needs no mount
			names, late, err := b.remove(cmd.Context(), names)
			if err != nil {
				return err
			}
			if o.json {
				return command.PrintJSON(os.Stdout, map[string][]string{"removed": names, "unconfirmed": append([]string{}, late...)})
			}
			text := "Removed " + listed(names) + ". Files, users and certificates stay."
			if len(late) > 0 {
				text += " Not confirmed by " + listed(late) + ": a gateway drops it when it reaches the colony."
			}
			command.PrintText(os.Stdout, "", text)
			return nil
		},
	}
}

// remove returns the names as they were stored, and the machines that may still serve them.
func (b siteClient) remove(ctx context.Context, typedNames []string) (names, late []string, err error) {
	all, err := b.list(ctx)
	if err != nil {
		return nil, nil, err
	}
	var keys []string
	for _, name := range typedNames {
		i := spec.FindSite(namesOfSites(all), name)
		if i < 0 {
			return nil, nil, noSuchSite(name, all)
		}
		if !slices.Contains(names, all[i].Name) {
			names = append(names, all[i].Name)
			keys = append(keys, all[i].entry.Key)
			b.renewMarks(all[i].Site)
		}
	}
	for _, key := range keys { // a removal needs no trial, and must work when the registry is full
		if err := b.registry().Put(ctx, key, nil); err != nil {
			return nil, nil, err
		}
	}
	late, err = controller.AwaitDropped(ctx, b.call, keys)
	return names, late, err
}

func siteNames(ctx context.Context, o *options) []string {
	all, _ := siteClient{call: o.client().Call}.list(ctx) // then there is nothing to offer
	return namesOfSites(all)
}

// isTypo is false if two names differ by a whole label. After a repeated `site rm`, such a name is
// another site, which is in use.
func isTypo(name, known string) bool {
	return slices.EqualFunc(strings.Split(name, "."), strings.Split(known, "."), func(a, b string) bool {
		return a == b || min(len(a), len(b)) > 2 && parse.Nearest(a, []string{b}) != ""
	})
}

func noSuchSite(name string, all []storedSite) error {
	var known []string
	for _, s := range all {
		if isTypo(name, s.Name) {
			known = append(known, s.Name)
		}
	}
	if near := parse.Nearest(name, known); near != "" {
		return command.Usagef("the colony has no site %q; did you mean %s?", name, near)
	}
	return command.Usagef("the colony has no site %q; see: honeyant site ls. For a machine's own site, run there: honeyant gateway rm", name)
}

var errNoGateway = command.Usage(errors.New("no machine allows sites, so none would serve it. Run `honeyant up` again with --allow sites, or on each machine: honeyant node allow sites"))

// listed writes a, b and c.
func listed(names []string) string { return enumerate(names, "and") }
