//go:build linux && !desk

// The colony has one list of users, though `site add --user` reads as if each site had its own.
// Invariant: that command takes nothing from a user, and says what else he reaches.

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/records/accounts"
)

func userSites(o *options) *cobra.Command {
	var every bool
	c := &cobra.Command{
		Use: "sites NAME [SITE...]", Short: "Keep a user to some sites", Args: cobra.MinimumNArgs(1),
		Long: "Limits NAME to the directories of the named sites, within what all users can reach. Folders that were given to NAME stay.\n\n" +
			"Without a site, shows which sites NAME reaches.",
		Example: "  honeyant user sites otto work.example.org\n  honeyant user sites otto --all",
		RunE: func(cmd *cobra.Command, args []string) error {
			if every && len(args) > 1 {
				return command.Usagef("give either sites or --all")
			}
			return o.keepToSites(cmd.Context(), args[0], args[1:], every)
		},
	}
	c.Flags().BoolVar(&every, "all", false, "let NAME use every site, also later ones")
	return c
}

func (o *options) keepToSites(ctx context.Context, name string, chosen []string, every bool) error {
	if err := accounts.ValidUser(name); err != nil {
		return err
	}
	sites, err := siteBook{call: o.client().Call}.list(ctx)
	if err != nil {
		return err
	}
	var dirs []string
	for _, one := range chosen {
		i := hosting.FindSite(namesOfSites(sites), one)
		if i < 0 {
			return noSuchSite(one, sites)
		}
		if !sites[i].HasLogins() {
			return command.Usagef("%s has no logins; name a drive, S3 or sftp", one)
		}
		dirs = append(dirs, loginDirs(sites[i].Site)...)
	}
	if every || len(dirs) > 0 {
		err = o.accounts().SetOnly(ctx, name, dirs)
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
	reached := reachedSites(all, a, sites)
	if o.json {
		return command.PrintJSON(os.Stdout, map[string][]string{"sites": reached})
	}
	if len(reached) == 0 {
		reached = []string{"no site"}
	}
	command.Printf(os.Stdout, "%s reaches files of %s.\n", name, listed(reached))
	return nil
}

func loginDirs(s hosting.Site) []string {
	return slices.DeleteFunc(s.Writable(), func(dir string) bool { return dir == "" })
}

func reachedSites(all accounts.All, a accounts.Account, sites []storedSite) []string {
	names := []string{}
	for _, s := range sites {
		if slices.ContainsFunc(loginDirs(s.Site), func(dir string) bool { return all.Reaches(a, dir) }) {
			names = append(names, s.Name)
		}
	}
	return names
}

// newDoors are the sites that a command has added, beside those with other files.
type newDoors struct {
	accounts.Doors
	added, others []storedSite
}

// doorsOf keeps new users to the added sites if there are others. Those of the first site are the
// colony's.
func (o *options) doorsOf(ctx context.Context, s siteUsers, added []siteChange) (newDoors, error) {
	d := newDoors{Doors: accounts.Doors{Dav: s.Dav, S3: s.S3, SFTP: s.SFTP}}
	for _, c := range added {
		d.added = append(d.added, storedSite{Site: c.site})
		d.Dirs = append(d.Dirs, loginDirs(c.site)...)
	}
	sites, err := siteBook{call: o.client().Call}.list(ctx)
	for _, other := range sites {
		if slices.ContainsFunc(loginDirs(other.Site), func(dir string) bool { return !slices.Contains(d.Dirs, dir) }) {
			d.others = append(d.others, other)
		}
	}
	if err != nil || len(d.others) == 0 {
		return d, err
	}
	err = o.accounts().CheckOnly(ctx)
	d.Alone = err == nil
	if errors.Is(err, honeyant.Unsupported) {
		return d, nil
	}
	return d, err
}

// notes say who reaches more, or less, than the flags suggest.
func (d newDoors) notes(all accounts.All, named []string) (notes []string) {
	if len(d.others) == 0 {
		return nil
	}
	const mostNames = 10
	var unnamed []string
	for _, a := range all.Accounts {
		here, word := len(reachedSites(all, a, d.added)) > 0, hosting.ShellWord(a.Name)
		if !slices.Contains(named, a.Name) {
			if here && (a.CanLogIn() || a.Invitation.Open()) {
				unnamed = append(unnamed, a.Name)
			}
			continue
		}
		if also := reachedSites(all, a, d.others); len(also) > 0 {
			notes = append(notes, fmt.Sprintf("%s also reaches files of %s. To choose: honeyant user sites %s SITE...", a.Name, listed(also), word))
		} else if len(a.Only) > 0 {
			notes = append(notes, fmt.Sprintf("%s reaches no other site. To change that: honeyant user sites %s --all", a.Name, word))
		}
		if !here {
			notes = append(notes, fmt.Sprintf("%s has no folder in this site. Give one with: honeyant user folder %s DIRECTORY", a.Name, word))
		}
	}
	if len(unnamed) > 0 {
		notes = append(notes, fmt.Sprintf("This site is also open to %s. To keep somebody out: honeyant user sites NAME OTHER-SITE...", listed(atMost(mostNames, unnamed))))
	}
	return notes
}
