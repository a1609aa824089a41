//go:build linux && !desk

// A PHP site's user is in its definition and on its files, and the leader takes back only the
// former. So the command watches a change of user itself.
//
// Invariant: if a gateway that served the site fails afterwards, both are put back. After a killed
// command, the same command finishes the work.

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"time"

	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/daemon/changes"
	"github.com/honeyant/honeyant/internal/daemon/walls"
	"github.com/honeyant/honeyant/internal/deploy/standby"
	"github.com/honeyant/honeyant/internal/host/ownuser"
	"github.com/honeyant/honeyant/internal/records/hosting"
	"github.com/honeyant/honeyant/internal/records/registry"
	"github.com/honeyant/honeyant/internal/util/feature"
)

// poolPatience lets each gateway start a pool, and ask the site more than once.
const poolPatience = 45 * time.Second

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
	w, all, err := wallAround(ctx, b.call, like.Home, walls.Query{Mount: b.mount(), Sites: r.Sites})
	if err != nil {
		return nil, err
	}
	foreign := slices.ContainsFunc(w.Services, func(s walls.Service) bool { return !s.Own })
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
	case known+typed == "" && walls.IsPublicPart(php):
		return "", fmt.Errorf("name the directory of the whole application: --home %s, or --home %s", hosting.ShellWord(b.mount()+php), hosting.ShellWord(b.mount()+path.Dir(php)))
	}
	return home, nil
}

func needOwnUsers(ctx context.Context, call daemonCall) error {
	return needLevel(ctx, call, feature.OwnUsers, "own users")
}

// wallAround returns the wall behind which a directory would lie, and all walls.
func wallAround(ctx context.Context, call daemonCall, dir string, q walls.Query) (*walls.Wall, []walls.Wall, error) {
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
	all, err := walls.List(ctx, call, q)
	i := slices.IndexFunc(all, func(w walls.Wall) bool { return w.Path != "/" && changes.Within(dir, w.Path) })
	if i < 0 {
		return nil, nil, cmp.Or(err, command.Usagef("%s is not a directory that the colony stores", d.Name()))
	}
	return &all[i], all, nil
}

func ownID(ctx context.Context, call daemonCall, w *walls.Wall, all []walls.Wall) (uint32, error) {
	if err := needOwnUsers(ctx, call); err != nil {
		return 0, err
	}
	return hosting.TakeID(ctx, registry.Client{Call: call}, w.KeptID(all))
}

// enclose gives one user to all PHP sites behind a wall. r has those that a person has named.
func (b siteBook) enclose(ctx context.Context, w *walls.Wall, all []walls.Wall, r changes.Request) ([]siteChange, error) {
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
	top, err := standby.OpenDirectory(changes.Actual(b.mount(), "/")+w.Path, false)
	if err != nil {
		return nil, err
	}
	defer top.Close()
	gift, err := walls.NewGift(top, id)
	if err != nil {
		return nil, err
	}
	added, err := b.changeUser(ctx, r, gift)
	switch {
	case err == nil:
		tellOfGift(top.Name(), id, gift)
	case added == nil:
		err = errors.Join(err, gift.Undo(context.WithoutCancel(ctx)))
	}
	return added, err
}

func tellOfGift(dir string, id uint32, gift *walls.Gift) {
	command.PrintText(os.Stderr, "", fmt.Sprintf("%s belongs to the user %s, and is closed to others.", dir, ownuser.Name(id)))
	if gift.Left() > 0 {
		printWarning(fmt.Sprintf("Files with a hard link outside of it have kept their owner. To list them: find %s ! -uid %d", hosting.ShellWord(dir), id))
	}
}

// changeUser returns no sites beside an error if the old definitions are in force.
func (b siteBook) changeUser(ctx context.Context, r changes.Request, gift *walls.Gift) ([]siteChange, error) {
	stored, unread := b.list(ctx)
	before, err := b.gateways(ctx)
	if err := cmp.Or(unread, err); err != nil {
		return nil, err
	}
	old := map[string][]byte{}
	var watched bool
	for _, s := range stored {
		old[s.entry.Key] = s.entry.Value
		watched = watched || !r.Keep && s.UID != r.Sites[0].UID && slices.Contains(r.Keys(), s.entry.Key)
	}
	if err := gift.Give(ctx); err != nil {
		return nil, err
	}
	r.Keep = r.Keep || watched
	added, err := b.try(ctx, r)
	if err != nil || !watched {
		return added, err
	}
	if err := gift.Give(ctx); err != nil { // what the old user has made meanwhile
		return added, err
	}
	lost, err := b.lostSince(ctx, before, added)
	if err != nil || len(lost) == 0 {
		return added, err
	}
	for _, c := range added {
		if err := b.registry().Swap(ctx, c.site.Key(), c.version, old[c.site.Key()]); err != nil {
			return added, err
		}
	}
	return nil, command.Usagef("%s %s\nThe site keeps its user and its files' owners", lost[0].Sentence(), lost[0].Do)
}

// lostSince returns the problems of the gateways that served the sites before.
func (b siteBook) lostSince(ctx context.Context, before []hosting.Machine, sites []siteChange) (lost hosting.Notes, _ error) {
	works := func(r *hosting.SiteReport, c siteChange) bool { return hasLoaded(r, c) && r.Answers() && !r.Refused }
	after, err := b.await(ctx, poolPatience, sites, works)
	for _, m := range after {
		i := slices.IndexFunc(before, func(then hosting.Machine) bool { return then.ID == m.ID })
		if i < 0 {
			continue
		}
		for _, c := range sites {
			then, now := siteReportOf(before[i], c.site.Key()), siteReportOf(m, c.site.Key())
			if then != nil && then.Problem == nil && hasLoaded(now, c) {
				lost.Add(c.site.Name+" fails under its own user", machineName(m), now.Problem)
			}
		}
	}
	return lost, err
}

func (b siteBook) warnIfOpen(ctx context.Context, name string) {
	warnOfGaps(ctx, b.call, b.mount(), func(w walls.Wall, _ walls.Gap) bool {
		named := func(s hosting.Site) bool { return hosting.SiteID(s.Name) == hosting.SiteID(name) }
		return hosting.FindSite(w.Drives, name) >= 0 || slices.ContainsFunc(w.Sites, named)
	})
}
