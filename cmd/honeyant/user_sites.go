//go:build linux && !desk

// This file turns the sites that a person names into drives for a user. A drive is given unnamed
// only if it is the only one.

package main

import (
	"context"
	"fmt"
	"os"
	"path"
	"slices"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/shell"
)

func userSites(o *options) *cobra.Command {
	var every bool
	c := &cobra.Command{
		Use: "sites NAME [SITE...]", Short: "Choose a user's drives", Args: cobra.MinimumNArgs(1),
		Long: "Gives NAME the drives of the named sites, by every door to their directories, and takes all others. '' takes all. " +
			"Folders that were given to NAME stay.\n\nWithout a site, shows which sites NAME reaches.",
		Example: "  honeyant user sites otto work.example.org\n  honeyant user sites otto --all",
		RunE: func(cmd *cobra.Command, args []string) error {
			if every && len(args) > 1 {
				return command.Usagef("give either sites or --all")
			}
			return chooseDrives(cmd.Context(), o, args[0], args[1:], every)
		},
	}
	c.Flags().BoolVar(&every, "all", false, "give NAME all present drives")
	return c
}

func chooseDrives(ctx context.Context, o *options, name string, chosen []string, every bool) error {
	if err := accounts.ValidUser(name); err != nil {
		return err
	}
	sites, err := siteClient{call: o.client().Call}.list(ctx)
	if err != nil {
		return err
	}
	dirs, err := namedDrives(sites, chosen)
	if err != nil {
		return err
	}
	if every {
		dirs = drivesOf(sites)
	}
	if every || len(chosen) > 0 {
		sendDeletions(ctx, o, dirs)
		err = o.accounts().SetDrives(ctx, name, dirs)
		if err != nil {
			return err
		}
		defer o.warnOfGateways(ctx)
	}
	a, err := o.accounts().Get(ctx, name)
	if err != nil {
		return err
	}
	all, err := o.accounts().List(ctx)
	if err != nil {
		return err
	}
	reached := reachedSites(all, a.Name, sites)
	if o.json {
		return command.PrintJSON(os.Stdout, map[string][]string{"sites": reached})
	}
	if len(reached) == 0 {
		reached = []string{"no site"}
	}
	command.Printf(os.Stdout, "%s reaches files of %s.\n", name, listed(reached))
	return nil
}

// namedDrives returns the directories of some sites. An empty name stands for none.
func namedDrives(sites []storedSite, chosen []string) (dirs []string, _ error) {
	if slices.Equal(chosen, []string{""}) {
		return nil, nil
	}
	for _, one := range chosen {
		i := spec.FindSite(namesOfSites(sites), one)
		if i < 0 {
			return nil, noSuchSite(one, sites)
		}
		if !sites[i].HasLogins() {
			return nil, command.Usagef("%s has no logins; name a drive, S3 or sftp", one)
		}
		dirs = append(dirs, loginDirs(sites[i].Site)...)
	}
	return dirs, nil
}

// drivesOfNewUser returns the chosen drives, or else the only one.
func drivesOfNewUser(ctx context.Context, o *options, chosen []string) ([]string, error) {
	sites, err := siteClient{call: o.client().Call}.list(ctx)
	if err != nil {
		return nil, err
	}
	if len(chosen) > 0 {
		return namedDrives(sites, chosen)
	}
	dirs := drivesOf(sites)
	if len(dirs) > 1 {
		sites = slices.DeleteFunc(sites, func(s storedSite) bool { return !s.HasLogins() })
		return nil, command.Usagef("the colony has several drives, at %s. Name the user's with --site SITE, or give --site '' for none", listed(namesOfSites(sites)))
	}
	return dirs, nil
}

// sendDeletions makes what this machine has just deleted older than a grant that follows.
func sendDeletions(ctx context.Context, o *options, dirs []string) {
	mounts, _ := mountPoints(ctx, o.client().Call) // without a mount it has deleted nothing
	for _, mount := range mounts {
		for _, dir := range dirs {
			accounts.SendDeletions(mount, path.Join(mount, dir))
		}
	}
}

func loginDirs(s spec.Site) []string {
	return slices.DeleteFunc(s.Writable(), func(dir string) bool { return dir == "" })
}

func drivesOf(sites []storedSite) (dirs []string) {
	for _, s := range sites {
		dirs = append(dirs, loginDirs(s.Site)...)
	}
	return slices.Compact(slices.Sorted(slices.Values(dirs)))
}

func reachedSites(all accounts.All, name string, sites []storedSite) []string {
	names, a := []string{}, all.Named(name)
	for _, s := range sites {
		if slices.ContainsFunc(loginDirs(s.Site), func(dir string) bool { return all.Reaches(a, dir) }) {
			names = append(names, s.Name)
		}
	}
	return names
}

// prepareDrives sees to it that the sites which are about to be added give nobody anything. made
// has the directories that were created for them.
func (b siteClient) prepareDrives(ctx context.Context, s siteUsers, made []string) error {
	if !s.Dav && !s.S3 && !s.SFTP {
		return nil
	}
	store := accounts.Store{Registry: b.registry()}
	if err := store.Convert(ctx); err != nil || len(made) == 0 {
		return err
	}
	sites, err := b.list(ctx)
	if err != nil {
		return err
	}
	var fresh []string
	for _, local := range made {
		dir, inside := b.below(local)
		if inside && !slices.Contains(drivesOf(sites), dir) { // else a drive has lost its directory
			fresh = append(fresh, dir)
		}
	}
	return store.ForgetDrives(ctx, fresh)
}

// notesOnUsers say who reaches more, or less, of the added sites than the flags suggest.
func notesOnUsers(all accounts.All, s siteUsers, added []storedSite) (notes []string) {
	const mostNames = 10
	var unnamed []string
	for _, a := range all.Accounts {
		here := len(reachedSites(all, a.Name, added)) > 0
		switch named := slices.Contains(s.Names, a.Name); {
		case named && !here:
			notes = append(notes, fmt.Sprintf("%s has no folder in this site. Give one with: honeyant user folder %s DIRECTORY", a.Name, shell.Word(a.Name)))
		case !named && here && (a.CanLogIn() || a.Invitation.Open()):
			unnamed = append(unnamed, a.Name)
		}
	}
	switch {
	case len(unnamed) > 0:
		notes = append(notes, fmt.Sprintf("This site is also open to %s, who had its files already.", listed(atMost(mostNames, unnamed))))
	case len(s.Names) == 0 && !s.Anonymous:
		notes = append(notes, fmt.Sprintf("Nobody has this drive yet. Give it with: honeyant site add %s --user NAME", shell.Word(added[0].Name)))
	}
	return notes
}
