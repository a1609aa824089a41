//go:build linux && !desk

// This file chooses a PHP site's user: its own, unless --user names that of the machine's FPM. A
// site keeps its user until a flag names another. If all gateways can start pools, no two
// applications share the machine's FPM, where each could read the other.

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/shell"
)

const sharedUserFlag = "--user www-data"

// ownUserFlags say what `site add` was told about the user of a PHP site.
type ownUserFlags struct {
	forced bool   // --own-user, which also takes the files of other users
	wanted bool   // also for a site that runs in the machine's FPM
	placed bool   // the command names the directory
	home   string // as typed
	shared string // the user of the machine's FPM
}

func (f ownUserFlags) asked() bool { return f.forced || f.wanted || f.home != "" }

// readPHPUser takes --user for the user of PHP, if the sites have no drive that it could be for.
func (s *siteFlags) readPHPUser(sites []spec.Site) error {
	own := &s.own
	own.placed = s.PHP != ""
	allPHP := !slices.ContainsFunc(sites, func(site spec.Site) bool { return site.PHP == "" })
	switch {
	case own.asked() && !allPHP:
		return errors.New("--home and --own-user are for --php; other sites run no code")
	case s.named.Has("own-user") && !own.forced && allPHP && len(s.user) == 0:
		return errors.New("name the user that the site is to have instead of its own: " + sharedUserFlag)
	case !allPHP || !s.named.Has("user"):
		return nil
	case len(s.user) == 0:
		own.wanted = true
		return nil
	case own.asked():
		return errors.New("--home and --own-user are for a site with its own user; leave them or --user out")
	}
	err := spec.CheckPHPUser(s.user...)
	own.shared, s.user = s.user[0], nil
	return err
}

// withKnownUser gives a PHP site the user that runs its directory already. Nobody else could run a
// site there. A site of the machine's FPM also stays there when it gets another directory.
func withKnownUser(site spec.Site, stored []storedSite) (_ spec.Site, known bool) {
	site.UID, site.Home, site.PHPUser = 0, "", ""
	for _, s := range stored {
		switch {
		case site.PHP == "" || s.PHP == "":
		case s.UID != 0 && (s.PHP == site.PHP || controller.Within(site.PHP, s.Home)):
			site.UID, site.Home, site.PHPUser = s.UID, s.Home, ""
			return site, true
		case s.UID == 0 && (s.PHP == site.PHP || s.Key() == site.Key()):
			site.PHPUser, known = cmp.Or(site.PHPUser, s.PHPUser), true
		}
	}
	return site, known
}

// tryPHP is try for sites of which some run PHP.
func (b siteClient) tryPHP(ctx context.Context, r controller.Request, f ownUserFlags) ([]siteChange, error) {
	stored, err := b.list(ctx)
	if err != nil {
		return nil, err
	}
	r.Sites = spec.Respell(r.Sites, namesOfSites(stored))
	isNew, isOne := false, true
	for i, s := range r.Sites {
		var known bool
		r.Sites[i], known = withKnownUser(s, stored)
		isNew = isNew || s.PHP != "" && !known
		isOne = isOne && s.PHP == r.Sites[0].PHP
	}
	must := isNew || f.asked()
	switch {
	case !isOne && (must || f.shared != ""):
		return nil, command.Usagef("a PHP site has a user, so add it apart from sites that serve something else")
	case f.shared != "":
		return b.tryShared(ctx, r, f.shared, stored)
	case !must && (!isOne || !f.placed || r.Sites[0].UID == 0):
		return b.try(ctx, r)
	}
	w, all, err := b.planOwnUser(ctx, r.Sites, f)
	switch {
	case err == nil:
		return b.enclose(ctx, w, all, r)
	case must:
		return nil, err
	}
	printWarning("The site keeps its user, but new files were not given to it: " + honeyant.Plain(err))
	return b.try(ctx, r)
}

// withoutPools returns the gateways that cannot run PHP as an own user.
func (b siteClient) withoutPools(ctx context.Context) (names []string, _ error) {
	gateways, err := b.gateways(ctx)
	for _, m := range gateways {
		if m.Report.NoPools {
			names = append(names, m.Label())
		}
	}
	return names, err
}

// tryShared lets sites run in the machine's FPM. It changes no owner.
func (b siteClient) tryShared(ctx context.Context, r controller.Request, user string, stored []storedSite) ([]siteChange, error) {
	if err := needLevel(ctx, b.call, feature.ChosenUsers, "PHP sites with --user"); err != nil {
		return nil, err
	}
	for i := range r.Sites {
		r.Sites[i].UID, r.Sites[i].Home, r.Sites[i].PHPUser = 0, "", user
	}
	all, err := controller.ListWalls(ctx, b.call, controller.WallQuery{Mount: b.mount(), Sites: r.Sites, Snapshots: 1})
	if err != nil {
		return nil, err
	}
	var w controller.Wall // it has none if the leader does not know the directory yet
	for _, one := range all {
		if spec.FindSite(namesOfWall(one), r.Sites[0].Name) >= 0 {
			w = one
		}
	}
	if info, err := os.Stat(b.mount() + w.Path); err == nil && w.Path != "" { // the leader may not know of a chown yet
		w.Owner, w.Mode = spec.OwnerOf(info), uint32(info.Mode().Perm())
	}
	if err := b.checkAloneInFPM(ctx, r.Sites[0], w, stored); err != nil { // before anybody is told to chown
		return nil, err
	}
	if spec.IsOwnUser(w.Owner) && w.Mode&0o001 == 0 {
		return nil, command.Usagef("%s is closed to %s. To give it to that user, first run: chown -R %[2]s: %s", b.mount()+w.Path, user, shell.Word(b.mount()+w.Path))
	}
	closed := spec.Closed{}
	if spec.IsWebUser(w.Owner) && w.Path != "/" && len(w.Drives)+len(w.Services) == 0 {
		if err := closeToOthers(closed, b.mount(), w.Path, ""); err != nil {
			return nil, fmt.Errorf("%w\nNothing was added", err)
		}
	}
	added, err := b.try(ctx, r)
	if err != nil {
		b.reopenUnused(ctx, closed)
	}
	return added, err
}

func namesOfWall(w controller.Wall) (names []string) {
	for _, s := range w.Sites {
		names = append(names, s.Name)
	}
	return names
}

func (b siteClient) checkAloneInFPM(ctx context.Context, site spec.Site, w controller.Wall, stored []storedSite) error {
	if before, known := withKnownUser(site, stored); known && before.UID == 0 {
		return nil
	}
	i := slices.IndexFunc(stored, func(s storedSite) bool {
		return s.UID == 0 && s.PHPUser != "" && spec.FindSite(namesOfWall(w), s.Name) < 0
	})
	if i < 0 {
		return nil
	}
	unable, err := b.withoutPools(ctx)
	if err != nil || len(unable) > 0 {
		return err
	}
	return command.Usagef("%s runs as %s already, so each site could read the other's passwords. Leave --user out, or first give that site its own user: honeyant site add %s --replace --user ''",
		stored[i].Name, stored[i].PHPUser, shell.Word(stored[i].Name))
}

// keepUsers gives the PHP sites of an import the user that they have now, so that they are served
// throughout.
func (b siteClient) keepUsers(ctx context.Context, sites []spec.Site) error {
	stored, err := b.list(ctx)
	if err != nil {
		return err
	}
	level, err := formatLevel(ctx, b.call)
	for i, s := range sites {
		var known bool
		sites[i], known = withKnownUser(s, stored)
		if s.PHP != "" && !known && level >= feature.ChosenUsers {
			sites[i].PHPUser = spec.WebUser(0)
		}
	}
	return err
}

// oneLine joins the lines of an error into a note.
var oneLine = strings.NewReplacer(".\n", ". ", "\n", ". ")

// encloseImported then gives them their own users, and returns notes on those that have got none.
// A machine that still serves its own site of that name would be locked out.
func (b siteClient) encloseImported(ctx context.Context, moved []siteChange, gateways []spec.Machine) (notes []string) {
	tried := map[string]bool{"": true}
	for _, c := range moved {
		s := c.site
		if s.UID != 0 || tried[s.PHP] {
			continue
		}
		tried[s.PHP] = true
		var err error
		for _, m := range gateways {
			if r := m.SiteReport(s.Key()); r != nil && r.Shadowed {
				err = fmt.Errorf("%s still serves its own site of that name. Run there: honeyant site import", m.Label())
			}
		}
		if err == nil {
			_, err = b.tryPHP(ctx, controller.Request{Sites: []spec.Site{s}, Replace: true}, ownUserFlags{wanted: true})
		}
		if err != nil {
			notes = append(notes, fmt.Sprintf("%s still runs in the machine's PHP-FPM: %s. To try again: honeyant site add %s --replace --user ''",
				s.Name, oneLine.Replace(honeyant.Plain(err)), shell.Word(s.Name)))
		}
	}
	return notes
}
