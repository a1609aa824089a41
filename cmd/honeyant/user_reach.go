//go:build linux && !desk

// This file warns that a user's first folder restricts them on all sites at once. No suggested
// command opens a folder that somebody else has.

package main

import (
	"context"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/shell"
)

// warnOfReach says what a change of folders means for the sites. given is the new folder, or "".
func (o *options) warnOfReach(ctx context.Context, mount string, before accounts.All, given string) {
	after, err := o.accounts().List(ctx)
	if err != nil {
		return // the change is made already
	}
	sites, err := siteClient{call: o.client().Call}.list(ctx)
	if err != nil {
		return
	}
	for _, note := range reachNotes(sites, reach{mount, before}, reach{mount, after}, given) {
		command.Printf(os.Stderr, "%s\n", note)
	}
}

func reachNotes(sites []storedSite, before, after reach, given string) (notes []string) {
	served := false
	for _, s := range sites {
		served = served || after.overlaps(given, s.Root) // static files leave folders out
		for _, dir := range slices.Compact(s.Writable()) {
			if dir == "" {
				continue
			}
			served = served || after.overlaps(given, dir)
			if note := lostNote(s.Site, dir, before, after); note != "" {
				notes = append(notes, note)
			}
		}
	}
	if given != "" && !served {
		notes = append(notes, "No drive, S3 or SFTP site serves "+path.Join(after.mount, given)+", so this folder has no effect yet. See: honeyant site ls")
	}
	return notes
}

// lostNote returns "" unless people have lost a site's directory, or its earlier files.
func lostNote(s spec.Site, dir string, before, after reach) string {
	local := path.Join(after.mount, dir)
	switch {
	case before.opens(dir) && !after.opens(dir):
		open := func(name string) string { return "honeyant user folder " + name + " " + shell.Word(local) }
		do := open(accounts.Everybody)
		if dir == s.Dav && s.Anonymous != "" {
			do += "; " + open(accounts.Anonymous)
		}
		if dir == s.Dav && s.Anonymous == "read" {
			do += " --read-only"
		}
		return fmt.Sprintf("No folder reaches the site %s any more. To open it to its users: %s", s.Name, do)
	case !before.Limited && !after.any(func(folder string) bool { return covers(after.mount, folder, dir) }):
		return fmt.Sprintf("The site %s now hides the files in %s that lie in no folder. To share them, move them into one.", s.Name, local)
	}
	return ""
}

// reach is the users' folders at one moment.
type reach struct {
	mount string
	accounts.All
}

func (r reach) any(test func(folder string) bool) bool {
	for _, a := range r.Accounts {
		for _, f := range a.Folders {
			if test(f.Path) {
				return true
			}
		}
	}
	return false
}

// opens reports whether somebody reaches something of a directory.
func (r reach) opens(dir string) bool {
	return !r.Limited || r.any(func(folder string) bool { return r.overlaps(folder, dir) })
}

// overlaps reports whether a folder lies in a directory, or holds it.
func (r reach) overlaps(folder, dir string) bool {
	fixed, _, each := strings.Cut(folder, accounts.EachUser)
	if covers(r.mount, dir, fixed) {
		return true
	}
	if !each {
		return covers(r.mount, folder, dir)
	}
	for _, a := range r.Accounts {
		if covers(r.mount, strings.ReplaceAll(folder, accounts.EachUser, a.Name), dir) {
			return true
		}
	}
	return false
}
