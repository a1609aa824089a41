//go:build linux && !desk

// `app rm --purge` removes an application for good.
// Invariant: nothing stops or goes before a person has heard the list, and has agreed.

package main

import (
	"context"
	"fmt"

	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/rollout"
)

func purgeApp(ctx context.Context, o *options, colony *rollout.Colony, name string, yes bool) error {
	link := databaseLink{o, colony.Mount}
	b, err := colony.Belongings(ctx, name)
	if err == nil && b.App.Database != nil {
		err = link.client().CheckDrop(ctx, b.App.Database)
	}
	if err != nil {
		return err
	}
	if err := confirmLines(b.Lines(colony.Mount), yes); err != nil {
		return err
	}
	if err := colony.AbandonRestore(ctx, name, link); err != nil {
		return err
	}
	a, err := colony.Open(ctx, name)
	if err != nil {
		return err
	}
	defer a.Close()
	if a.App.Last != b.App.Last {
		return command.Usagef("%s has got a new release meanwhile, so nothing was removed; run the command again", name)
	}
	err = removeApp(context.WithoutCancel(ctx), a)
	if err == nil {
		err = freeDirectory(ctx, a)
	}
	if err == nil {
		err = a.Purge(ctx, link.client())
	}
	if err != nil {
		return fmt.Errorf("%w\nThe removal of %s has not finished. To go on: honeyant app rm %[2]s --purge", err, name)
	}
	return o.done(name + " is removed for good, and its name is free.")
}

// freeDirectory waits for a service that is still stopping after an earlier command.
func freeDirectory(ctx context.Context, a *rollout.Application) error {
	at := servicePlace{mount: a.Mount, path: hosting.AppDir(a.App.Name)}
	s, err := rollout.AwaitStop(ctx, a.Call, at.path, rollout.HandOverDeadline)
	if err != nil {
		return err
	}
	if s.Node != "" {
		return fmt.Errorf("%s does not answer, and still owns %s; see: honeyant help owners", s.Name, at.local())
	}
	rollout.ForgetOwner(ctx, a.Call, at.path)
	return nil
}
