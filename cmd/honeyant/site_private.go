//go:build linux && !desk

// A hidden file answers 404, so the person who has put it there must hear of it.
// Invariant: the search is bounded, and the message says if it was cut short.

package main

import (
	"context"
	"os"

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
