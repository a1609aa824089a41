//go:build linux && !desk

// This file completes the flags of `site add` from the existing sites, and checks the merged
// result.

package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/shell"
)

// merge takes and returns sites with this machine's paths.
func (b siteClient) merge(ctx context.Context, flags *siteFlags, typed []spec.Site) ([]spec.Site, error) {
	stored, err := b.list(ctx)
	if err != nil {
		return nil, err
	}
	find := func(name string) (spec.Site, bool) {
		i := spec.FindSite(namesOfSites(stored), name)
		if i < 0 {
			return spec.Site{}, false
		}
		return stored[i].At(b.mount()), true
	}
	for _, s := range typed {
		before, _ := find(s.Name)
		if app := before.Release.App; app != "" {
			return nil, command.Usagef("%s belongs to the application %s. Change it with honeyant deploy, or first run: honeyant site rm %s", s.Name, app, shell.Word(s.Name))
		}
	}
	sites, err := spec.MergeSites(typed, flags.named, find)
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
	return sites, b.checkNewLogins(ctx, sites, stored)
}

// usersOfSites returns the doors that the sites have between them, without any names.
func usersOfSites(sites []spec.Site) (u siteUsers) {
	has := func(field func(spec.Site) string) bool {
		return slices.ContainsFunc(sites, func(s spec.Site) bool { return field(s) != "" })
	}
	u.Dav = has(func(s spec.Site) string { return s.Dav })
	u.S3 = has(func(s spec.Site) string { return s.S3 })
	u.SFTP = has(func(s spec.Site) string { return s.SFTP })
	u.Anonymous = has(func(s spec.Site) string { return s.Anonymous })
	return u
}

// showKeptFlags prints all flags of each site that has more than were typed.
func (b siteClient) showKeptFlags(typed, merged []spec.Site, added []siteChange) {
	for i, s := range merged {
		alone, _ := typed[i].Merge(spec.Site{}, nil) // it has no lines to lose
		stored := slices.IndexFunc(added, func(c siteChange) bool { return spec.SiteID(c.site.Name) == spec.SiteID(s.Name) })
		if stored >= 0 && s.Flags() != alone.Flags() {
			fmt.Println(command.Clean(s.Name + " has: " + b.flags(added[stored].site))) // people copy the flags, so it is not wrapped
		}
	}
}
