//go:build linux && !desk

// A hidden file answers 404, and a published secret answers 200. A person must hear of both.
// Invariant: the search is bounded, and the message says if it was cut short.

package main

import (
	"context"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/host/htaccess"
	"github.com/honeyant/honeyant/internal/host/private"
	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/source"
)

const (
	privateDeadline = 3 * time.Second
	namedPrivate    = 8
	privateHelp     = "See: honeyant help site-options#private-files"
)

// tellOfPrivate takes a site with this machine's paths.
func tellOfPrivate(ctx context.Context, s hosting.Site) {
	text := privateNote(ctx, s)
	switch {
	case text == "":
	case s.Private == hosting.HidePrivate:
		command.PrintText(os.Stderr, "", text)
	default:
		printWarning(text)
	}
}

func privateNote(ctx context.Context, s hosting.Site) string {
	hides := s.Private == hosting.HidePrivate
	if s.Root+s.PHP == "" || s.Private == hosting.PublishPrivate || !hides && len(s.Login) > 0 {
		return ""
	}
	top, err := os.OpenRoot(s.Root + s.PHP)
	if err != nil { // the gateways tell of that
		return ""
	}
	defer top.Close()
	ctx, cancel := context.WithTimeout(ctx, privateDeadline)
	defer cancel()
	found, whole := private.Survey(ctx, top.FS())
	found = slices.DeleteFunc(found, func(name string) bool {
		return isForServer(name) || !hides && isHiddenAnyway(s, name)
	})
	if len(found) == 0 {
		return ""
	}
	names := strings.Join(found[:min(len(found), namedPrivate)], ", ")
	if more := len(found) - namedPrivate; more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	if !whole {
		names += " (only a part of the site was searched)"
	}
	if hides {
		return command.Clean("Hidden from visitors as private: " + names + ". " + privateHelp)
	}
	return command.Clean("Visitors may download these files, which look private: " + names + ". Give --private hide or --private publish. " + privateHelp)
}

// isForServer knows the files that nobody expects to be served.
func isForServer(name string) bool {
	others := []string{private.Dir, htaccess.Name, path.Base(hosting.StoreDir(""))}
	return slices.Contains(slices.Concat(source.Reserved, others), path.Base(name))
}

func isHiddenAnyway(s hosting.Site, name string) bool {
	if s.PHP == "" {
		return private.IsAlwaysHidden(name)
	}
	return private.HasDot(name) || htaccess.Check(s.PHP, htaccess.Request{Path: "/" + name, Method: "GET"}) != nil
}
