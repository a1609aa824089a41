//go:build linux && !desk

// `site add` completes the typed flags from the sites that are there.
// Invariant: it checks the flags that the sites will have, and not only the typed ones.

package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/hosting"
)

// merge takes and returns sites with this machine's paths.
func (b siteBook) merge(ctx context.Context, flags *siteFlags, typed []hosting.Site) ([]hosting.Site, error) {
	stored, err := b.list(ctx)
	if err != nil {
		return nil, err
	}
	find := func(name string) (hosting.Site, bool) {
		i := hosting.FindSite(namesOfSites(stored), name)
		if i < 0 {
			return hosting.Site{}, false
		}
		return stored[i].At(b.mount()), true
	}
	for _, s := range typed {
		before, _ := find(s.Name)
		if app := before.Release.App; app != "" {
			return nil, command.Usagef("%s belongs to the application %s. Change it with honeyant deploy, or first run: honeyant site rm %s", s.Name, app, hosting.ShellWord(s.Name))
		}
	}
	sites, err := hosting.MergeSites(typed, flags.named, find)
	if err != nil {
		return nil, command.Usage(err)
	}
	for i, s := range sites {
		err := s.CheckFlags()
		if err != nil && s.Flags() != typed[i].Flags() {
			err = fmt.Errorf("%w\nWith the flags that it keeps, %s would have: %s\nTo remove a flag, give it an empty value, as in --login ''", err, s.Name, s.Flags())
		}
		if err != nil {
			return nil, command.Usage(err)
		}
	}
	if err := flags.readPHPUser(sites); err != nil {
		return nil, command.Usage(err)
	}
	for _, s := range sites {
		before, _ := find(s.Name)
		if text := before.LockedOut(s.SiteOptions); text != "" && flags.replace {
			printWarning(s.Name + ": " + text)
		}
	}
	return sites, nil
}

// usersOfSites returns the doors that the sites have between them, without any names.
func usersOfSites(sites []hosting.Site) (u siteUsers) {
	has := func(field func(hosting.Site) string) bool {
		return slices.ContainsFunc(sites, func(s hosting.Site) bool { return field(s) != "" })
	}
	u.Dav = has(func(s hosting.Site) string { return s.Dav })
	u.S3 = has(func(s hosting.Site) string { return s.S3 })
	u.SFTP = has(func(s hosting.Site) string { return s.SFTP })
	u.Anonymous = has(func(s hosting.Site) string { return s.Anonymous })
	return u
}

// showKeptFlags prints all flags of each site that has more than were typed.
func (b siteBook) showKeptFlags(typed, merged []hosting.Site, added []siteChange) {
	for i, s := range merged {
		alone, _ := typed[i].Merge(hosting.Site{}, nil) // it has no lines to lose
		stored := slices.IndexFunc(added, func(c siteChange) bool { return hosting.SiteID(c.site.Name) == hosting.SiteID(s.Name) })
		if stored >= 0 && s.Flags() != alone.Flags() {
			fmt.Println(command.Clean(s.Name + " has: " + b.flags(added[stored].site))) // people copy the flags, so it is not wrapped
		}
	}
}
