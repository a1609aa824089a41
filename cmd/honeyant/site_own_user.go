//go:build linux && !desk

// `site add --own-user` finds the directory that is to go to the site's user.
//
// Invariant: it gives away no directory that another site or service uses.

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"

	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/changes"
	"github.com/honeyant/honeyant/internal/hosting/standby"
	"github.com/honeyant/honeyant/internal/records/registry"
	"github.com/honeyant/honeyant/internal/util/feature"
)

const sharedAdvice = "See: honeyant help walls#directories-that-are-shared"

// ownUserFlags are --own-user and --home of `site add`.
type ownUserFlags struct {
	wanted bool
	home   string
}

func (f ownUserFlags) check(s hosting.Site) error {
	switch {
	case f.wanted && (s.PHP == "" || s.SFTP != ""):
		return errors.New("--own-user is for --php; other sites run no code")
	case f.home != "" && !f.wanted:
		return errors.New("--home is for --own-user")
	}
	return nil
}

// tryPHP is try for the names of one PHP site.
func (b siteBook) tryPHP(ctx context.Context, r changes.Request, f ownUserFlags) ([]siteChange, error) {
	stored, err := b.list(ctx)
	if err != nil {
		return nil, err
	}
	r.Sites = hosting.Respell(r.Sites, namesOfSites(stored))
	var like hosting.Site // nobody but its user could run a site in its directory
	php := r.Sites[0].PHP
	for _, s := range stored {
		if s.UID != 0 && (s.PHP == php || changes.Within(php, s.Home)) {
			like = s.Site
		}
	}
	if f.wanted {
		like.Home, err = b.homeOf(php, like.Home, f.home)
	}
	if err != nil {
		return nil, command.Usage(err)
	}
	for i := range r.Sites {
		r.Sites[i].Home, r.Sites[i].UID = like.Home, like.UID
	}
	if !f.wanted {
		return b.try(ctx, r)
	}
	w, all, err := wallAround(ctx, b.call, like.Home, changes.WallQuery{Mount: b.mount(), Sites: r.Sites})
	if err != nil {
		return nil, err
	}
	foreign := slices.ContainsFunc(w.Services, func(s changes.WalledService) bool { return !s.Own })
	if w.Path != like.Home || foreign || len(w.Drives) > 0 || w.Applications() > 1 && f.home == "" && like.UID == 0 {
		return nil, command.Usagef("another site or service uses %s too. %s", b.mount()+w.Path, sharedAdvice)
	}
	return b.enclose(ctx, w, all, r)
}

// homeOf guesses nothing: all files in the result are given away.
func (b siteBook) homeOf(php, known, typed string) (home string, err error) {
	home = cmp.Or(known, php)
	if typed != "" {
		home, err = b.inVolume(typed)
	}
	actual := changes.Actual(b.mount(), home)
	switch {
	case err != nil:
		return "", err
	case home == "/":
		return "", errors.New("a site's own user cannot have the whole colony; move the site into a subdirectory")
	case actual != changes.Actual(b.mount(), "/")+home:
		return "", fmt.Errorf("%s leads through a symlink. Name the real directory of the whole application with --home", b.mount()+home)
	case !changes.Within(changes.Actual(b.mount(), php), actual):
		return "", fmt.Errorf("%s does not lie in %s. Name the directory of the whole application with --home", b.mount()+php, b.mount()+home)
	case known+typed == "" && changes.IsPublicPart(php):
		return "", fmt.Errorf("name the directory of the whole application: --home %s, or --home %s", hosting.ShellWord(b.mount()+php), hosting.ShellWord(b.mount()+path.Dir(php)))
	}
	return home, nil
}

func needOwnUsers(ctx context.Context, call daemonCall) error {
	return needLevel(ctx, call, feature.OwnUsers, "own users")
}

// wallAround returns the wall behind which a directory would lie, and all walls.
func wallAround(ctx context.Context, call daemonCall, dir string, q changes.WallQuery) (*changes.Wall, []changes.Wall, error) {
	if err := needOwnUsers(ctx, call); err != nil {
		return nil, nil, err
	}
	d, err := os.Open(q.Mount + dir)
	if err != nil {
		return nil, nil, err
	}
	defer d.Close()
	if err := d.Sync(); err != nil { // the leader may not know it yet
		return nil, nil, err
	}
	q.Snapshots = 1
	all, err := changes.ListWalls(ctx, call, q)
	i := slices.IndexFunc(all, func(w changes.Wall) bool { return w.Path != "/" && changes.Within(dir, w.Path) })
	if i < 0 {
		return nil, nil, cmp.Or(err, command.Usagef("%s is not a directory that the colony stores", d.Name()))
	}
	return &all[i], all, nil
}

func ownID(ctx context.Context, call daemonCall, w *changes.Wall, all []changes.Wall) (uint32, error) {
	if err := needOwnUsers(ctx, call); err != nil {
		return 0, err
	}
	return hosting.TakeID(ctx, registry.Client{Call: call}, w.KeptID(all))
}

// enclose gives one user to all PHP sites behind a wall. r has those that a person has named.
func (b siteBook) enclose(ctx context.Context, w *changes.Wall, all []changes.Wall, r changes.Request) ([]siteChange, error) {
	id, err := ownID(ctx, b.call, w, all)
	if err != nil {
		return nil, err
	}
	for _, sites := range [][]hosting.Site{r.Sites, w.Sites} { // only the named ones need --replace
		for i := range sites {
			sites[i].UID, sites[i].Home = id, w.Path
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
	return b.tryWith(ctx, r, func(ctx context.Context, r changes.Request) (hosting.Change, error) {
		return giveToUser(ctx, b.changes(), w.Path, id, r)
	})
}

func openDirectory(dir string) (*os.File, error) { return standby.OpenDirectory(dir, false) }

// giveToUser has the colony give a directory to a user, and store the sites of a request.
func giveToUser(ctx context.Context, colony *changes.Client, dir string, id uint32, r changes.Request) (hosting.Change, error) {
	level, err := formatLevel(ctx, colony.Call)
	if err != nil {
		return hosting.Change{}, err
	}
	p, err := changes.Enclose(ctx, colony.Call, dir, id, r)
	if err != nil {
		return hosting.Change{}, err
	}
	if err := colony.Perform(ctx, level, p, changes.EncloseScript(openDirectory), sayProgress); err != nil {
		return hosting.Change{}, err
	}
	sayProgress(fmt.Sprintf("%s belongs to the user %s, and is closed to others.", colony.Mount+dir, hosting.OwnUserName(id)))
	return p.Change, nil
}

func (b siteBook) warnIfOpen(ctx context.Context, name string) {
	warnOfGaps(ctx, b.call, b.mount(), func(w changes.Wall, _ changes.Gap) bool {
		named := func(s hosting.Site) bool { return hosting.SiteID(s.Name) == hosting.SiteID(name) }
		return hosting.FindSite(w.Drives, name) >= 0 || slices.ContainsFunc(w.Sites, named)
	})
}
