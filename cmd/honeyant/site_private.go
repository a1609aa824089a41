//go:build linux && !desk

// A hidden file answers 404, so the person who has put it there must hear of it.
// Invariant: the search is bounded, and the message says if it was cut short.

package main

import (
	"context"
	"os"

	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/host/private"
	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/release"
)

// tellOfHidden takes a site as it is stored.
func tellOfHidden(ctx context.Context, s hosting.Site, mount string) {
	if text := private.Note(release.Hidden(ctx, s, mount)); text != "" {
		command.PrintText(os.Stderr, "", command.Clean(text))
	}
}
