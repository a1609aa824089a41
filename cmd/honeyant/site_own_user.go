//go:build linux && !desk

// This file finds the directory that `site add --php` gives to the site's user. It never gives away
// one that another site or service uses.

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/supervisor"
	"github.com/honeyant/honeyant/internal/shell"
)

const sharedAdvice = "See: honeyant help walls#directories-that-are-shared"

// planOwnUser returns the wall that is to go to the user of some names of one PHP site, and all
// walls. It changes nothing.
func (b siteClient) planOwnUser(ctx context.Context, sites []spec.Site, f ownUserFlags) (*controller.Wall, []controller.Wall, error) {
	sites = slices.Clone(sites)
	first := sites[0]
	unable, err := b.withoutPools(ctx)
	if err != nil {
		return nil, nil, err
	}
	if len(unable) > 0 && first.UID == 0 && !f.forced {
		return nil, nil, command.Usagef("PHP cannot have an own user on %s, where systemd does not run the daemon. To use the machine's PHP-FPM, in which all sites can read each other, add %s",
			listed(unable), sharedUserFlag)
	}
	home, err := b.homeOf(first.PHP, first.Home, f.home)
	if err != nil && f.wanted && f.home == "" {
		home, err = b.homeInFPM(ctx, first, err)
	}
	if err != nil {
		return nil, nil, command.Usage(err)
	}
	for i := range sites {
		sites[i].Home = home
	}
	w, all, err := wallAround(ctx, b.call, home, controller.WallQuery{Mount: b.mount(), Sites: sites})
	if err != nil {
		return nil, nil, err
	}
	foreign := slices.ContainsFunc(w.Services, func(s controller.WalledService) bool { return !s.Own })
	unnamed := f.home == "" && first.UID == 0
	if w.Path != home || foreign || len(w.Drives) > 0 || unnamed && w.Applications() > 1 || unnamed && holdsOtherService(w, f) {
		return nil, nil, command.Usagef("another site or service uses %s too. %s", b.mount()+w.Path, sharedAdvice)
	}
	err = checkWayIn(b.mount(), home, w.KeptID(all), "--home with that directory")
	if err == nil && !f.forced {
		familiar := func(owner uint32) bool { return spec.IsWebUser(owner) || spec.IsOwnUser(owner) }
		err = checkOwners(ctx, b.mount()+home, familiar, sharedUserFlag)
	}
	return w, all, err
}

// homeInFPM returns the project of a site that leaves the machine's FPM, if all of that was given
// to the web server. Otherwise it returns the refusal.
func (b siteClient) homeInFPM(ctx context.Context, s spec.Site, refusal error) (string, error) {
	w, _, err := wallAround(ctx, b.call, s.PHP, controller.WallQuery{Mount: b.mount(), Sites: []spec.Site{s}})
	if err != nil || w.Path != path.Dir(s.PHP) || !spec.IsWebUser(w.Owner) {
		return "", refusal
	}
	return b.homeOf(s.PHP, w.Path, "")
}

// holdsOtherService reports whether the site would get the user of a service that it was not told
// to trust.
func holdsOtherService(w *controller.Wall, f ownUserFlags) bool {
	return !f.forced && slices.ContainsFunc(w.Services, func(s controller.WalledService) bool { return s.Path != w.Path })
}

// homeOf guesses nothing: all files in the result are given away.
func (b siteClient) homeOf(php, known, typed string) (home string, err error) {
	home = cmp.Or(known, php)
	if typed != "" {
		home, err = b.inVolume(typed)
	}
	actual := controller.Actual(b.mount(), home)
	switch {
	case err != nil:
		return "", err
	case home == "/":
		return "", errors.New("a site's own user cannot have the whole colony; move the site into a subdirectory")
	case actual != controller.Actual(b.mount(), "/")+home:
		return "", fmt.Errorf("%s leads through a symlink. Name the real directory of the whole application with --home", b.mount()+home)
	case !controller.Within(controller.Actual(b.mount(), php), actual):
		return "", fmt.Errorf("%s does not lie in %s. Name the directory of the whole application with --home", b.mount()+php, b.mount()+home)
	case known+typed == "" && controller.IsPublicPart(php):
		return "", fmt.Errorf("name the directory of the whole application: --home %s, or --home %s", shell.Word(b.mount()+php), shell.Word(b.mount()+path.Dir(php)))
	}
	return home, nil
}

// wallAround returns the wall behind which a directory would lie, and all walls.
func wallAround(ctx context.Context, call daemonCall, dir string, q controller.WallQuery) (*controller.Wall, []controller.Wall, error) {
	d, err := os.Open(q.Mount + dir)
	if err != nil {
		return nil, nil, err
	}
	defer d.Close()
	if err := d.Sync(); err != nil { // the leader may not know it yet
		return nil, nil, err
	}
	q.Snapshots = 1
	all, err := controller.ListWalls(ctx, call, q)
	i := slices.IndexFunc(all, func(w controller.Wall) bool { return w.Path != "/" && controller.Within(dir, w.Path) })
	if i < 0 {
		return nil, nil, cmp.Or(err, command.Usagef("%s is not a directory that the colony stores", d.Name()))
	}
	return &all[i], all, nil
}

func ownID(ctx context.Context, call daemonCall, w *controller.Wall, all []controller.Wall) (uint32, error) {
	return spec.TakeID(ctx, registry.Client{Call: call}, w.KeptID(all))
}

// enclose gives one user to all PHP sites behind a wall. r has those that a person has named.
func (b siteClient) enclose(ctx context.Context, w *controller.Wall, all []controller.Wall, r controller.Request) ([]siteChange, error) {
	id, err := ownID(ctx, b.call, w, all)
	if err != nil {
		return nil, err
	}
	for _, sites := range [][]spec.Site{r.Sites, w.Sites} { // only the named ones need --replace
		for i := range sites {
			sites[i].UID, sites[i].Home, sites[i].PHPUser = id, w.Path, ""
		}
		r.Sites = sites
		if len(sites) > 0 {
			err = cmp.Or(b.needGateway(ctx), b.changes().Check(ctx, r))
		}
		if err != nil {
			return nil, err
		}
		r.Replace = true
	}
	return b.tryWith(ctx, r, func(ctx context.Context, r controller.Request) (spec.Change, error) {
		return giveToUser(ctx, b.changes(), w.Path, id, r)
	})
}

func openDirectory(dir string) (*os.File, error) { return supervisor.OpenDirectory(dir, false) }

// giveToUser has the colony give a directory to a user, and store the sites of a request.
func giveToUser(ctx context.Context, colony *controller.Client, dir string, id uint32, r controller.Request) (spec.Change, error) {
	p, err := controller.Enclose(ctx, colony.Call, dir, id, r)
	if err != nil {
		return spec.Change{}, err
	}
	if err := colony.Perform(ctx, p, controller.EncloseScript(openDirectory), sayProgress); err != nil {
		return spec.Change{}, err
	}
	sayProgress(fmt.Sprintf("%s belongs to the user %s, and is closed to others.", colony.Mount+dir, spec.OwnUserName(id)))
	return p.Change, nil
}

func (b siteClient) warnIfOpen(ctx context.Context, name string) {
	warnOfGaps(ctx, b.call, b.mount(), func(w controller.Wall, _ controller.Gap) bool {
		named := func(s spec.Site) bool { return spec.SiteID(s.Name) == spec.SiteID(name) }
		return spec.FindSite(w.Drives, name) >= 0 || slices.ContainsFunc(w.Sites, named)
	})
}
