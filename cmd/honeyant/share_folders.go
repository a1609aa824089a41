//go:build linux && !desk

// This file tells the maker of a link which private folders its visitors will not see.

package main

import (
	"context"
	"os"
	"path"

	"github.com/honeyant/honeyant/api/links"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

const foldersNamed = 5

func (o *options) tellOfFoldersIn(ctx context.Context, l listedLink, mount string) {
	if l.Kind != links.Folder {
		return
	}
	all, _ := o.accounts().List(ctx) // the gateways leave them out in any case
	var names []string
	for _, dir := range all.PrivateBelow(l.Path, l.User) {
		names = append(names, path.Join(mount, dir))
	}
	if len(names) > 0 {
		command.Printf(os.Stderr, "The link leaves out private folders: %s. Each needs a link of its own.\n", listed(atMost(foldersNamed, names)))
	}
}
