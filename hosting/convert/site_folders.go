// This file closes the directories of static sites, and of the sites and drives of `gateway add`,
// to local users. No owner changes, and a directory stays open if another user or program may need
// it.

package convert

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/internal/private"
	"github.com/honeyant/honeyant/internal/shell"
)

var (
	siteFolders   = Step{Name: "site-folders", Find: findSiteFolders, Do: convertSiteFolder}
	machinesFiles = Step{Name: "machines-files", Find: hiddenOnMachines}
)

// hiddenOnMachines lists what those sites will hide. Only files in the colony can be seen here.
func hiddenOnMachines(ctx context.Context, c Colony) (items []Item, _ error) {
	sites, err := spec.MachinesSites(ctx, c.Call, "")
	for _, s := range sites {
		dir := s.Root + s.PHP
		if dir == "" || s.Private == spec.PublishPrivate {
			continue
		}
		what := "downloads such as archives, if it has any"
		if controller.Within(dir, c.Mount) {
			names, whole := release.Hidden(ctx, s, "")
			if len(names) == 0 && whole {
				continue
			}
			what = private.Some(names, whole)
		}
		item := Item{Subject: s.Name, Text: fmt.Sprintf("%s, a site of one machine, will hide %s.", s.Name, what)}
		item.Keep = fmt.Sprintf("honeyant gateway add --site %s --replace --publish PATH", shell.Word(s.Name))
		if !slices.Contains(items, item) { // several machines may have the same site
			items = append(items, item)
		}
	}
	return items, err
}

// folderUse is what sites do with one directory.
type folderUse struct {
	static     []spec.Site
	php, drive bool
}

// folderUses maps those directories, from the volume's root, to their uses. The planned sites
// count as if they were stored.
func folderUses(ctx context.Context, c Colony, planned ...spec.Site) (map[string]*folderUse, error) {
	ours, err := registry.ListJSON[spec.Site](ctx, c.Registry(), registry.Sites)
	if err != nil {
		return nil, err
	}
	theirs, err := spec.MachinesSites(ctx, c.Call, "")
	uses := map[string]*folderUse{}
	at := func(local string) *folderUse {
		dir, isInColony := strings.CutPrefix(path.Clean(local), c.Mount+"/")
		if !isInColony {
			return &folderUse{}
		}
		if uses["/"+dir] == nil {
			uses["/"+dir] = &folderUse{}
		}
		return uses["/"+dir]
	}
	for _, s := range append(ours, planned...) {
		if s.Root != "" && s.Release.App == "" {
			use := at(c.Mount + s.Root)
			use.static = append(use.static, s)
		}
	}
	for _, s := range theirs {
		use := at(s.Root)
		use.static = append(use.static, s)
		at(s.PHP).php = true
		for _, dir := range s.Writable() {
			at(dir).drive = true
		}
	}
	return uses, err
}

// mayClose reports whether a directory has something to protect, and nobody else needs it.
func mayClose(ctx context.Context, c Colony, uses map[string]*folderUse, dir string) (bool, error) {
	use, local := uses[dir], c.Mount+dir
	if use == nil || controller.Actual(c.Mount, dir) != controller.Actual(c.Mount, "/")+dir {
		return false, nil
	}
	overlaps := func(other string) bool { return controller.Within(dir, other) || controller.Within(other, dir) }
	for other, its := range uses {
		if its.php && other != dir && overlaps(other) {
			return false, nil
		}
	}
	walls, err := c.walls(ctx)
	isInTheWay := func(w controller.Wall) bool {
		return controller.Within(dir, w.Path) || overlaps(w.Path) && len(w.Sites)+len(w.Services) > 0
	}
	if err != nil || slices.ContainsFunc(walls, isInTheWay) {
		return false, err
	}
	isOwner := spec.IsThisUser
	if use.php {
		isOwner = spec.IsWebUser
	}
	withholds := func(s spec.Site) bool { return s.Withholds(ctx, local) }
	hasSecrets := use.php || use.drive || slices.ContainsFunc(use.static, withholds)
	if !hasSecrets || !spec.IsOpenButUnshared(ctx, local, isOwner) {
		return false, nil
	}
	why, err := whyOpen(ctx, c, &controller.Wall{Path: dir})
	return why == "" && err == nil, err
}

func findSiteFolders(ctx context.Context, c Colony) (items []Item, _ error) {
	uses, err := folderUses(ctx, c)
	if err != nil {
		return nil, err
	}
	for _, dir := range slices.Sorted(maps.Keys(uses)) {
		closes, err := mayClose(ctx, c, uses, dir)
		if err != nil {
			return nil, err
		}
		info, missing := os.Stat(c.Mount + dir)
		if !closes || missing != nil {
			continue
		}
		item := Item{Subject: dir, Text: c.Mount + dir + " closes to local users, services and PHP pages, because it has private files."}
		item.Keep = fmt.Sprintf("chmod %04o %s", info.Mode().Perm(), shell.Word(c.Mount+dir))
		if isOpenInASnapshot(c, dir) {
			item.Text += " Snapshots have them too, so .snapshots closes to all but root."
		}
		items = append(items, item)
	}
	return items, nil
}

func isOpenInASnapshot(c Colony, dir string) bool {
	top := path.Join(c.Mount, honeyant.SnapshotDir)
	all, _ := os.ReadDir(top) // then nobody reads them
	return slices.ContainsFunc(all, func(e os.DirEntry) bool {
		info, err := os.Lstat(path.Join(top, e.Name(), dir))
		return err == nil && info.IsDir() && info.Mode()&0o077 != 0
	})
}

func convertSiteFolder(ctx context.Context, c Colony, dir string) (string, error) {
	uses, err := folderUses(ctx, c)
	if err != nil {
		return "", err
	}
	closes, err := mayClose(ctx, c, uses, dir)
	if err != nil || !closes {
		return "", err
	}
	if !isOpenInASnapshot(c, dir) {
		return closeFolder(c, dir)
	}
	// This comes first, since a repeated task skips a closed directory.
	if err := api.SnapshotCloseMethod.Query(ctx, c.Call, nil); err != nil {
		return "", err
	}
	said, err := closeFolder(c, dir)
	return said + " Only root can enter .snapshots, until: honeyant walls open-snapshots", err
}

// MayCloseSite reports whether the directory of a static site that is about to be added has
// private files, and can close without harm.
func MayCloseSite(ctx context.Context, c Colony, site spec.Site) (bool, error) {
	uses, err := folderUses(ctx, c, site)
	if err != nil {
		return false, err
	}
	return mayClose(ctx, c, uses, site.Root)
}

// HasPrivateFiles ends the sentence about a site's directory that was closed.
const HasPrivateFiles = ", because it has private files"

func closeFolder(c Colony, dir string) (string, error) {
	top, err := OpenDirectory(controller.Actual(c.Mount, "/") + dir)
	if err != nil {
		return "", err
	}
	defer top.Close()
	return spec.Closed{}.Close(top, HasPrivateFiles)
}
