// This file lists the files that upgraded gateways will stop serving, and gives each application's
// store its list of deployed files. It changes no definition.

package convert

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/internal/htaccess"
	"github.com/honeyant/honeyant/internal/private"
)

var (
	hiddenFiles   = Step{Name: "hidden-files", Find: findHiddenFiles}
	staticDenials = Step{Name: "static-denials", Find: findStaticDenials}
	deployedFiles = Step{Name: "deployed-files", Find: findUnlistedApps, Do: listDeployedFiles}
)

// fileSites returns the static and PHP sites, and only one of each application.
func fileSites(ctx context.Context, c Colony) ([]spec.Site, error) {
	sites, err := registry.ListJSON[spec.Site](ctx, c.Registry(), registry.Sites)
	seen := map[string]bool{}
	return slices.DeleteFunc(sites, func(s spec.Site) bool {
		again := seen[s.Release.App]
		seen[s.Release.App] = s.Release.App != ""
		return again || s.Root+s.PHP == ""
	}), err
}

func findHiddenFiles(ctx context.Context, c Colony) (items []Item, _ error) {
	sites, err := fileSites(ctx, c)
	for _, s := range sites {
		names, whole := release.Hidden(ctx, s, c.Mount)
		if s.Private == spec.HidePrivate { // it hides those already
			names = slices.DeleteFunc(names, func(name string) bool { return private.HasDot(name) || private.ByName(name) })
		}
		text := fmt.Sprintf("%s will hide %s.", s.Name, private.Some(names, whole))
		if len(names) == 0 && !whole {
			text = s.Name + " will hide downloads such as archives, if it has any. Only a part of it was searched."
		}
		if len(names) > 0 || !whole {
			items = append(items, Item{Subject: s.Name, Text: text, Keep: s.PublishCommand("PATH")})
		}
	}
	return items, err
}

func findStaticDenials(ctx context.Context, c Colony) (items []Item, _ error) {
	sites, err := fileSites(ctx, c)
	for _, s := range sites {
		if s.Root != "" {
			items = appendDenials(ctx, items, s.Name, filepath.Join(c.Mount, s.Root))
		}
	}
	if err != nil {
		return nil, err
	}
	added, err := spec.MachinesSites(ctx, c.Call, "")
	for _, s := range added {
		if s.Root != "" && controller.Within(s.Root, c.Mount) { // only those files can be seen here
			items = appendDenials(ctx, items, s.Name, s.Root)
		}
	}
	return items, err
}

func appendDenials(ctx context.Context, items []Item, site, dir string) []Item {
	item := Item{Subject: site}
	if denial := htaccess.FrontDenial(dir); denial != nil {
		item.Text = fmt.Sprintf("%s will refuse its front page, because %v. To keep it open, remove the rule.", site, denial)
	} else if files := htaccess.Denying(ctx, dir); len(files) > 0 {
		item.Text = fmt.Sprintf("%s will obey the denials in %s. To keep those paths open, remove the rules.", site, private.Some(files, true))
	}
	if item.Text == "" || slices.Contains(items, item) { // several machines may have the same site
		return items
	}
	return append(items, item)
}

func findUnlistedApps(ctx context.Context, c Colony) (items []Item, _ error) {
	sites, err := fileSites(ctx, c)
	for _, s := range sites {
		if s.Release.App == "" {
			continue
		}
		if _, missing := os.Stat(filepath.Join(c.Mount, spec.StoreDir(s.Release.App), manifest.BroughtFile)); missing != nil {
			items = append(items, Item{Subject: s.Release.App})
		}
	}
	return items, err
}

func listDeployedFiles(ctx context.Context, c Colony, app string) (string, error) {
	return c.withApp(ctx, app, func(a *deploy.Application) (string, error) { return "", deploy.NoteBrought(ctx, a) })
}
