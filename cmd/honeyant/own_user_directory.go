//go:build linux && !desk

// This file gives a directory to the user of a new site or service. It refuses first if that would
// take files from somebody, or could not work.

package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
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

// closeToOthers leaves a directory to its owner, and records that in closed.
func closeToOthers(closed spec.Closed, mount, dir, reason string) error {
	top, err := openDirectory(controller.Actual(mount, "/") + dir)
	if err != nil {
		return err
	}
	defer top.Close()
	said, err := closed.Close(top, reason)
	if said != "" {
		sayProgress(said)
	}
	return err
}

// reopenUnused follows an addition that has failed. It may have been stored all the same.
func (b siteClient) reopenUnused(ctx context.Context, closed spec.Closed) {
	if len(closed) == 0 {
		return
	}
	stored, err := b.list(ctx)
	top := controller.Actual(b.mount(), "/")
	closed.Reopen(func(dir string) bool {
		return err != nil || slices.ContainsFunc(stored, func(s storedSite) bool {
			isInside := func(used string) bool { return used != "" && controller.Within(top+used, dir) }
			return slices.ContainsFunc(append(s.Writable(), s.Root, s.PHP), isInside)
		})
	})
}

// closeNewDirectories closes the directories that are about to become drives, or static sites with
// private files, unless something else or somebody else uses them. It comes before the addition,
// since a repeated command leaves the directories of known sites alone.
func (b siteClient) closeNewDirectories(ctx context.Context, closed spec.Closed, planned []spec.Site) error {
	earlier, err := b.list(ctx)
	if err != nil {
		return err
	}
	drives, roots := map[string]bool{"": true}, map[string]bool{"": true}
	for _, s := range earlier {
		roots[s.Root] = true
		for _, dir := range s.Writable() {
			drives[dir] = true
		}
	}
	for _, s := range planned {
		for _, dir := range s.Writable() {
			if !drives[dir] {
				err = errors.Join(err, b.closeDrive(ctx, closed, dir, planned))
			}
			drives[dir] = true
		}
		if !roots[s.Root] {
			err = errors.Join(err, b.closeStaticSite(ctx, closed, s))
		}
		roots[s.Root] = true
	}
	return err
}

// closeStaticSite keeps the neighbours from the files that visitors do not get.
func (b siteClient) closeStaticSite(ctx context.Context, closed spec.Closed, s spec.Site) error {
	if !s.Withholds(ctx, b.mount()+s.Root) {
		return nil
	}
	closes, err := convert.MayCloseSite(ctx, convert.Colony{Colony: &deploy.Colony{Call: b.call, Mount: b.mount()}}, s)
	if err != nil || !closes {
		return err
	}
	return closeToOthers(closed, b.mount(), s.Root, convert.HasPrivateFiles)
}

func (b siteClient) closeDrive(ctx context.Context, closed spec.Closed, dir string, planned []spec.Site) error {
	const othersWrite = 0o022
	w, err := ownWall(ctx, b.call, dir, controller.WallQuery{Mount: b.mount(), Sites: planned})
	if w == nil || w.Mode&0o077 == 0 || w.Mode&othersWrite != 0 || len(w.Sites)+len(w.Services) > 0 {
		return err
	}
	search, cancel := context.WithTimeout(ctx, ownerSearchDeadline)
	defer cancel()
	name, _, err := spec.ForeignFile(search, b.mount()+dir, spec.IsThisUser)
	switch {
	case name != "", errors.Is(err, context.DeadlineExceeded): // another user has files there, or may have
		return nil
	case err != nil:
		return err
	}
	return closeToOthers(closed, b.mount(), dir, "")
}

// ownWall returns the wall whose top is dir. It returns nil for a directory inside another wall,
// and for one that is missing or that the colony does not store.
func ownWall(ctx context.Context, call daemonCall, dir string, q controller.WallQuery) (*controller.Wall, error) {
	w, _, err := wallAround(ctx, call, dir, q)
	switch {
	case errors.Is(err, fs.ErrNotExist), command.IsUsage(err):
		return nil, nil
	case err != nil || w.Path != dir:
		return nil, err
	}
	return w, nil
}
