//go:build linux && !desk

// A link to a directory shows all below it, also the folders that keep users apart. Invariant:
// whoever makes such a link is told which folders it opens, and how to take it back.

package main

import (
	"context"
	"os"
	"path"

	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/records/accounts"
	"github.com/honeyant/honeyant/internal/records/links"
)

const foldersNamed = 5

func (o *options) warnOfFoldersIn(ctx context.Context, l listedLink, mount string) {
	if l.Kind == links.Collect {
		return
	}
	all, err := o.accounts().List(ctx)
	if err != nil {
		command.Printf(os.Stderr, "Warning: the link may include users' folders, which cannot be listed now: %v\n", err)
		return
	}
	var names []string
	for _, dir := range accounts.FoldersBelow(all, l.Path, l.User) {
		names = append(names, path.Join(mount, dir))
	}
	if len(names) > 0 {
		command.Printf(os.Stderr, "Warning: the link includes users' folders: %s.\nTo take it back: honeyant share rm %s\n", listed(atMost(foldersNamed, names)), l.ID)
	}
}
