//go:build linux && !desk

// This file warns that restoring a folder ends its links, because they refer to inodes. No link is
// revived, since its maker may have ended it on purpose.

package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant/api/links"
	"github.com/honeyant/honeyant/hosting/controller"
)

// warnOfEndedLinks follows a restore that has succeeded, so it reports no failure of its own.
func warnOfEndedLinks(ctx context.Context, b siteClient, restored string) {
	store := links.Store{Registry: b.registry()}
	all, _ := store.List(ctx)
	all = slices.DeleteFunc(all, func(l links.Link) bool { return !controller.Within(l.Path, restored) })
	if len(all) == 0 {
		return
	}
	if states, _ := store.States(ctx, b.mount(), all); slices.Contains(states, links.Replaced) {
		printWarning(fmt.Sprintf("Shared links into %s have ended. See honeyant share ls, and make new ones with honeyant share add.", b.mount()+restored))
	}
}
