// This file finds a site that would publish a folder into which strangers can upload. It follows
// the same rules by which gateways leave a drive out of a site.

package spec

import (
	"context"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/registry"
)

// Publisher returns the name of a static or PHP site that serves a folder of a drive, or "". The
// folder is a path without symlinks from the volume's root.
func Publisher(ctx context.Context, colony registry.Client, mount, folder string) (string, error) {
	sites, err := registry.ListJSON[Site](ctx, colony, registry.Sites)
	if err != nil {
		return "", err
	}
	top, err := filepath.EvalSymlinks(mount)
	if err != nil {
		return "", err
	}
	above := claimsAbove(sites, top, folder)
	var users *accounts.Privacy
	for i, site := range sites {
		if site.Root+site.PHP == "" || len(above[i]) == 0 || hidesDrive(above[i][0], slices.Concat(above...)) {
			continue
		}
		if users == nil {
			all, err := accounts.Store{Registry: colony}.List(ctx)
			if err != nil {
				return "", err
			}
			users = all.Privacy()
		}
		if private := users.Around(folder); private == "" || holds(private, above[i][0].Dir) {
			return site.Name, nil
		}
	}
	return "", nil
}

func holds(dir, p string) bool { return strings.HasPrefix(p+"/", strings.TrimSuffix(dir, "/")+"/") }

// claimsAbove returns for each site those claims that hold a folder, with symlinks resolved.
func claimsAbove(sites []Site, top, folder string) [][]Claim {
	above := make([][]Claim, len(sites))
	for i, site := range sites {
		for _, c := range site.Claims() {
			found, err := filepath.EvalSymlinks(path.Join(top, c.Dir))
			if err == nil && holds(top, found) {
				c.Dir = path.Join("/", strings.TrimPrefix(found, top))
			}
			if holds(c.Dir, folder) {
				above[i] = append(above[i], c)
			}
		}
	}
	return above
}

// hidesDrive reports whether a site leaves out one of the drives at or below its directory.
func hidesDrive(site Claim, others []Claim) bool {
	return slices.ContainsFunc(others, func(drive Claim) bool {
		isOpen := slices.ContainsFunc(others, func(c Claim) bool { return c.Dir == drive.Dir && c.Use == ForOpenDrive })
		if drive.Use != ForDrive || isOpen || !holds(site.Dir, drive.Dir) {
			return false
		}
		return site.GivesAway(ForDrive) || drive.Dir != site.Dir && site.LeavesOut(ForDrive)
	})
}
