//go:build linux && !desk

// There are two kinds of administrator. The colony's is a mark on the user, and ends with them. A
// site's --admin is a name, which does not stand for a later user until it is typed again.

package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/shell"
)

func userAdmin(o *options) *cobra.Command {
	var remove bool
	c := &cobra.Command{
		Use: "admin NAME", Short: "Let a user act in the dashboard", Args: cobra.ExactArgs(1),
		Long: "An administrator opens the dashboard of each of the colony's drives. There they take snapshots, hand services over, " +
			"and manage users and links. They can give themselves any folder of a drive. A user named in `honeyant site add --admin` may only look at that site's dashboard.",
		Example: "  honeyant user admin anna\n  honeyant user admin anna --remove",
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, name := cmd.Context(), args[0]
			if err := o.accounts().SetAdmin(ctx, name, !remove); err != nil {
				return err
			}
			if !remove {
				defer o.warnOfInvitation(ctx, name)
				return o.done(command.Clean(name) + " is an administrator. The drive's page leads them to the dashboard.")
			}
			err := o.done(command.Clean(name) + " is no administrator of the colony now.")
			o.warnOfSiteAdmin(ctx, name)
			return err
		},
	}
	c.Flags().BoolVar(&remove, "remove", false, "make NAME an ordinary user again")
	return c
}

func (o *options) warnOfInvitation(ctx context.Context, name string) {
	a, _ := o.accounts().Get(ctx, name) // the change is made already
	if a.Invitation.Open() {
		command.Printf(os.Stderr, "Whoever has the link of their invitation can log in as %s. To end it: honeyant user invite %[1]s --remove\n", name)
	}
}

// tellOfSiteNames says what the sites that have a new user's name in their flags do with them.
func tellOfSiteNames(ctx context.Context, o *options, name string) {
	o.warnOfSiteAdmin(ctx, name)
	sites, _ := siteClient{call: o.client().Call}.list(ctx) // the change is made already
	a, _ := o.accounts().Get(ctx, name)
	for _, s := range sites {
		flag, names := "--admin", s.Admins
		if len(s.Login) > 0 {
			flag, names = "--login", s.Login
		}
		switch {
		case !slices.Contains(names, name):
		case a.Successor:
			command.Printf(os.Stderr, "The %s of %s meant an earlier %s. To let this one in, give the site that flag again.\n", flag, s.Name, name)
		case len(s.Login) > 0:
			command.Printf(os.Stderr, "The site %s has --login %s, so they may open it.\n", s.Name, name)
		}
	}
}

// nameAtSites lets the names of a typed --admin or --login stand for their present users.
func (o *options) nameAtSites(ctx context.Context, names, sites []string) error {
	var ids []string
	for _, site := range sites {
		ids = append(ids, spec.SiteID(site))
	}
	for _, name := range names {
		if err := o.accounts().NameAt(ctx, name, ids); err != nil {
			return fmt.Errorf("the site was changed, but %s may not get in; run the command again: %w", name, err)
		}
	}
	return nil
}

// warnOfSiteAdmin names the sites whose --admin is name, with the command that takes it out.
func (o *options) warnOfSiteAdmin(ctx context.Context, name string) {
	sites, _ := siteClient{call: o.client().Call}.list(ctx) // the change is made already
	a, _ := o.accounts().Get(ctx, name)
	for _, s := range sites {
		if !slices.Contains(s.Admins, name) || !a.IsMeantAt(spec.SiteID(s.Name)) || s.Dashboard != "" {
			continue
		}
		what := "its dashboard"
		if s.Terminal != "" {
			what += ", and a shell as " + s.Terminal
		}
		flags := "--admin ''"
		others := slices.DeleteFunc(s.Admins, func(admin string) bool { return admin == name })
		if len(others) > 0 {
			flags = "--admin " + shell.Word(strings.Join(others, ","))
		} else if s.Terminal != "" { // it needs an administrator
			flags += " --terminal ''"
		}
		command.Printf(os.Stderr, "The site %s has --admin %s, so they may open %s. To take the name out:\n", s.Name, name, what)
		fmt.Fprintf(os.Stderr, "  honeyant site add %s %s --replace\n", command.Clean(shell.Word(s.Name)), command.Clean(flags))
	}
}
