//go:build linux && !desk

// `site add` and `service add` give a directory to an own user without being asked to.
//
// Invariant: they refuse first if that would take files from somebody, or could not work.

package main

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/convert"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/internal/shell"
)

// ownerSearchDeadline bounds the search for other users' files in a new drive.
const ownerSearchDeadline = 30 * time.Second

// checkOwners refuses a directory with the files of a user who would lose them. otherwise is the
// flag that leaves the files as they are.
func checkOwners(ctx context.Context, dir string, familiar func(uint32) bool, otherwise string) error {
	name, owner, err := spec.ForeignFile(ctx, dir, familiar)
	if err != nil || name == "" {
		return err
	}
	return command.Usagef("%s belongs to the user %d, who would lose it to a user of the colony. If that is right, first run: chown -R root: %s\nOtherwise add %s",
		name, owner, shell.Word(dir), otherwise)
}

// closedAbove returns a directory between top and name that a user cannot pass, or "". An own user
// is in no other group.
func closedAbove(top, name string, id uint32) string {
	for dir := path.Dir(name); dir != top && dir != path.Dir(dir); dir = path.Dir(dir) {
		if info, err := os.Stat(dir); err == nil && !admits(info, id, 0o001) {
			return dir
		}
	}
	return ""
}

// admits reports whether a file is the user's, or gives all others one of these rights.
func admits(info fs.FileInfo, id uint32, rights fs.FileMode) bool {
	return info.Mode()&rights != 0 || id != 0 && spec.OwnerOf(info) == id
}

// checkWayIn refuses a directory that its own user could not reach.
func checkWayIn(mount, dir string, id uint32, otherwise string) error {
	closed := closedAbove(mount, mount+dir, id)
	if closed == "" {
		return nil
	}
	return command.Usagef("an own user could not reach %s, because %s is closed. Move it out, or add %s", mount+dir, closed, otherwise)
}

// closeToOthers leaves a directory to its owner. What it is for works in either case, so a
// failure is only a warning.
func closeToOthers(mount, dir string) {
	top, err := openDirectory(controller.Actual(mount, "/") + dir)
	wasOpen := false
	if err == nil {
		defer top.Close()
		wasOpen, err = spec.CloseDirectory(top)
	}
	switch {
	case err != nil:
		printWarning(fmt.Sprintf("%s stays open to other users: %v", mount+dir, err))
	case wasOpen:
		sayProgress(mount + dir + " is closed to all but its owner.")
	}
}

// closeNewDrives closes the directories that have just become drives, unless something else or
// somebody else uses them. The caller then warns of those.
func (b siteClient) closeNewDrives(ctx context.Context, earlier []storedSite, added []siteChange) {
	known := map[string]bool{"": true}
	for _, s := range earlier {
		for _, dir := range s.Writable() {
			known[dir] = true
		}
	}
	for _, c := range added {
		for _, dir := range c.site.Writable() {
			if !known[dir] && b.isOnlyADrive(ctx, dir) {
				closeToOthers(b.mount(), dir)
			}
			known[dir] = true
		}
	}
	b.closeNewStaticSites(ctx, earlier, added)
}

// closeNewStaticSites keeps the neighbours from the files that visitors do not get.
func (b siteClient) closeNewStaticSites(ctx context.Context, earlier []storedSite, added []siteChange) {
	known := map[string]bool{"": true}
	for _, s := range earlier {
		known[s.Root] = true
	}
	for _, c := range added {
		dir := c.site.Root
		isDue := !known[dir] && c.site.Withholds(ctx, b.mount()+dir)
		known[dir] = true
		if !isDue {
			continue
		}
		said, err := convert.CloseSiteFolder(ctx, convert.Colony{Colony: &deploy.Colony{Call: b.call, Mount: b.mount()}}, dir)
		if err != nil {
			printWarning(fmt.Sprintf("%s stays open to other users: %v", b.mount()+dir, err))
		} else if said != "" {
			sayProgress(said)
		}
	}
}

func (b siteClient) isOnlyADrive(ctx context.Context, dir string) bool {
	const othersWrite = 0o022
	w, _, err := wallAround(ctx, b.call, dir, controller.WallQuery{Mount: b.mount()})
	if err != nil || w.Path != dir || w.Mode&0o077 == 0 || w.Mode&othersWrite != 0 || len(w.Sites)+len(w.Services) > 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, ownerSearchDeadline)
	defer cancel()
	name, _, err := spec.ForeignFile(ctx, b.mount()+dir, func(owner uint32) bool { return int(owner) == os.Geteuid() })
	return err == nil && name == ""
}
