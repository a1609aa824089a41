// This file lists the private directories that upgraded gateways hide from sites and links. It
// stores nothing.

package convert

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/links"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/internal/shell"
)

var (
	ownDirectories = Step{Name: "own-directories", Find: findSitesOnOwnDirectories}
	linkedFolders  = Step{Name: "linked-folders", Find: findOpenLinks}
)

func findSitesOnOwnDirectories(ctx context.Context, c Colony) (items []Item, _ error) {
	sites, err := registry.ListJSON[spec.Site](ctx, c.Registry(), registry.Sites)
	if err != nil {
		return nil, err
	}
	claims, err := spec.ServiceClaims(ctx, c.Registry(), nil)
	if err != nil {
		return nil, err
	}
	for _, s := range sites {
		claims = append(claims, s.Claims()...)
	}
	uses := map[string][]spec.Use{}
	for _, claim := range claims {
		dir := controller.Actual(c.Mount, claim.Dir)
		uses[dir] = append(uses[dir], claim.Use)
	}
	for _, s := range sites {
		if s.Root+s.PHP == "" {
			continue
		}
		own := s.Claims()[0]
		there := uses[controller.Actual(c.Mount, own.Dir)]
		i := slices.IndexFunc(there, own.GivesAway)
		if i < 0 || own.Deployed || slices.Contains(there, spec.ForOpenDrive) {
			continue
		}
		items = append(items, Item{
			Subject: s.Name,
			Text:    fmt.Sprintf("%s stops answering, because its directory %s is that of %s.", s.Name, c.Mount+own.Dir, there[i]),
			Keep:    s.ExposeCommand(),
		})
	}
	added, err := spec.MachinesSites(ctx, c.Call, "")
	return append(items, addedOnDrives(added)...), err
}

// addedOnDrives does the same for the sites of `gateway add`. Their paths may be those of another
// machine, so it follows no symlink.
func addedOnDrives(sites []spec.Site) (items []Item) {
	uses := map[string][]spec.Use{}
	for _, s := range sites {
		for _, claim := range s.Claims() {
			uses[claim.Dir] = append(uses[claim.Dir], claim.Use)
		}
	}
	for _, s := range sites {
		there := uses[s.Root+s.PHP]
		if !slices.Contains(there, spec.ForDrive) || slices.Contains(there, spec.ForOpenDrive) || slices.Contains(s.Expose, spec.ExposeOthers) {
			continue
		}
		words := strings.Join(append(slices.Clip(s.Expose), spec.ExposeOthers), ",")
		item := Item{
			Subject: s.Name,
			Text:    fmt.Sprintf("%s, a site of one machine, stops answering, because its directory %s is that of %s.", s.Name, s.Root+s.PHP, spec.ForDrive),
			Keep:    fmt.Sprintf("honeyant gateway add --site %s --replace --expose %s", shell.Word(s.Name), words),
		}
		if !slices.Contains(items, item) {
			items = append(items, item)
		}
	}
	return items
}

func findOpenLinks(ctx context.Context, c Colony) (items []Item, _ error) {
	all, err := links.Store{Registry: c.Registry()}.List(ctx)
	if err != nil || len(all) == 0 {
		return nil, err
	}
	users, err := accounts.Store{Registry: c.Registry()}.List(ctx)
	if err != nil {
		return nil, err
	}
	privacy := users.Privacy()
	for _, l := range all {
		item, name := Item{Subject: l.ID()}, c.Mount+l.Path
		var site string
		if l.Kind == links.Collect && !l.Exposed {
			site, err = spec.Publisher(ctx, c.Registry(), c.Mount, l.Path)
		}
		switch hidden := users.PrivateBelow(l.Path, l.User); {
		case err != nil:
			return nil, err
		case l.HasEntered(privacy):
			item.Text = fmt.Sprintf("A link to %s pauses, because that was moved into a private folder.", name)
			item.Keep = "honeyant share add " + shell.Word(name)
		case site != "":
			item.Text = fmt.Sprintf("A link that collects files in %s pauses, because %s publishes them.", name, site)
			item.Keep = "honeyant share add " + shell.Word(name) + " --collect --expose"
		case l.Kind == links.Folder && len(hidden) > 0:
			item.Text = fmt.Sprintf("A link to %s leaves out the private folders %s.", name, c.Mount+strings.Join(hidden, ", "+c.Mount))
		default:
			continue
		}
		items = append(items, item)
	}
	return items, nil
}
