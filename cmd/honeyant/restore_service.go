//go:build linux && !desk

// A running service owns its directory, so a restore there is refused. Invariant: a service is
// stopped only after --yes, and only once the snapshot is known to have what is wanted.

package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/changes"
	"github.com/honeyant/honeyant/internal/records/registry"
)

// restoreStopped repeats a restore that an owner has refused, while the services there are stopped.
func restoreStopped(ctx context.Context, call daemonCall, target string, refused error, restore func() error) error {
	at, err := placeService(ctx, call, filepath.Join(changes.Actual("/", filepath.Dir(target)), filepath.Base(target)))
	if err != nil {
		return refused
	}
	all, _ := registry.ListJSON[hosting.Service](ctx, registry.Client{Call: call}, registry.Services) // then the refusal stands
	var paths, names []string
	for _, s := range all {
		if changes.Within(s.Path, at.path) || changes.Within(at.path, s.Path) {
			paths = append(paths, s.Path)
			names = append(names, at.mount+s.Path)
		}
	}
	if len(paths) == 0 {
		return refused
	}
	colony, subject := changeClient(call, at.mount), "the service in "+listed(names)
	command.PrintText(os.Stderr, "", "Stopping "+subject+"...")
	var stopped bool
	err = colony.Paused(ctx, paths, func() error {
		stopped = true
		return restore()
	})
	switch {
	case !stopped && errors.Is(err, honeyant.Unsupported):
		return command.Usagef("nothing was stopped: a restore can do that only once all machines are upgraded. Until then, run `honeyant service rm` for %s, restore it, and add it again", listed(names))
	case ctx.Err() != nil:
		command.PrintText(os.Stderr, "", "The colony starts it again by itself.")
		return err
	case !stopped:
		return err
	}
	command.PrintText(os.Stderr, "", "Starting "+subject+"...")
	if failed := awaitAnswer(ctx, colony, changes.Request{Await: paths}); failed != nil {
		return errors.Join(err, failed)
	}
	command.PrintText(os.Stderr, "", "It runs again.")
	return err
}
