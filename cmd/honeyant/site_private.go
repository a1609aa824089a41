//go:build linux && !desk

// This file tells a person which files of a site are hidden and answer 404. The search is bounded,
// and the message says if it was cut short.

package main

import (
	"context"
	"errors"
	"os"
	"path"
	"slices"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/internal/private"
)

// tellOfHidden takes a site as it is stored.
func tellOfHidden(ctx context.Context, s spec.Site, mount string) {
	if text := private.Note(release.Hidden(ctx, s, mount)); text != "" {
		command.PrintText(os.Stderr, "", command.Clean(text))
	}
}

// warnOfUnknownPaths is for a mistyped --publish.
func warnOfUnknownPaths(s spec.Site, mount string) {
	for _, p := range s.Publish {
		if _, err := os.Lstat(path.Join(mount, s.Root+s.PHP, p)); errors.Is(err, os.ErrNotExist) {
			printWarning("--publish " + p + ": the site has no such path yet. It is served once it exists.")
		}
	}
}

// renewMarks keeps the directories of a site hidden from other sites after its removal.
func (b siteClient) renewMarks(s spec.Site) {
	if len(b.mounts) == 0 {
		return
	}
	for _, c := range slices.Backward(s.Claims()) { // a drive's mark hides more than that of PHP
		if err := c.RenewMark(b.mounts[0]); err != nil {
			printWarning("A site above " + b.mounts[0] + c.Dir + " may publish it, because it cannot be marked as private: " + err.Error())
		}
	}
}
