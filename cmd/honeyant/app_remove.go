//go:build linux && !desk

// This file defines `app rm`. A purge stops and deletes nothing until the person has seen the list
// and agreed.

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/internal/shell"
)

const isPurged = " is removed for good, and its name is free."

func appRemove(o *options) *cobra.Command {
	var purge, yes bool
	c := &cobra.Command{
		Use: "rm NAME", Short: "Stop an application and keep its data, or remove it for good", Args: cobra.ExactArgs(1),
		Long: "Removes the application's sites and service. Its files, database, environment, releases and jobs stay, and the next deploy starts it again.\n\n" +
			"--purge also deletes all of these and the application's snapshots, and frees the name. The command first lists what it will delete, and asks for confirmation. Once a removal has begun, the colony finishes it, also if the command is interrupted. To stop a purge that has not come to the files yet, run the command without --purge.",
		Example: "  honeyant app rm shop\n  honeyant app rm shop --purge",
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, name := cmd.Context(), args[0]
			colony, err := openColony(ctx, o)
			if err != nil {
				return err
			}
			purged, err := colony.AwaitRemoval(ctx, name, purge, databaseLink{o, colony.Mount}.client())
			switch {
			case err != nil:
				return err
			case purged:
				return o.done(name + isPurged)
			case purge:
				return purgeApp(ctx, o, colony, name, yes)
			}
			return stopApp(ctx, o, colony, name)
		},
	}
	c.Flags().BoolVar(&purge, "purge", false, "also delete the application's files, database, releases, jobs, variables and snapshots")
	c.Flags().BoolVar(&yes, "yes", false, "with --purge: do not ask")
	return c
}

func stopApp(ctx context.Context, o *options, colony *deploy.Colony, name string) error {
	return withRemovable(ctx, o, colony, name, func(a *deploy.Application) error {
		if err := deploy.Remove(ctx, a); err != nil {
			return err
		}
		if _, err := os.Lstat(a.Dir()); errors.Is(err, fs.ErrNotExist) { // as after a purge that was given up
			return o.done(name + " has stopped, and its directory is gone.")
		}
		dir := "DIR"
		if path.IsAbs(a.App.Source) { // a copy has none until its first deploy
			dir = shell.Word(a.App.Source)
		}
		return o.done(command.Clean(fmt.Sprintf("%s has stopped. Its data stay in %s. To start it again: honeyant deploy %s --name %[1]s",
			name, a.Dir(), dir)))
	})
}

func purgeApp(ctx context.Context, o *options, colony *deploy.Colony, name string, yes bool) error {
	link := databaseLink{o, colony.Mount}
	databases := link.client()
	b, err := colony.Belongings(ctx, name)
	if err == nil && b.App.Database != nil {
		err = databases.CheckDrop(ctx, b.App.Database)
	}
	if err != nil {
		return err
	}
	if err := confirmLines(b.Lines(colony.Mount), yes); err != nil {
		return err
	}
	if err := link.awaitServerOf(ctx, b.App.Database); err != nil {
		return fmt.Errorf("%w\nNothing was removed", err)
	}
	return withRemovable(ctx, o, colony, name, func(a *deploy.Application) error {
		if err := a.Purge(ctx, b, databases); err != nil {
			return err
		}
		return o.done(name + isPurged)
	})
}

// withRemovable gives up what is stuck, and tells of the files that other sites will publish.
func withRemovable(ctx context.Context, o *options, colony *deploy.Colony, name string, remove func(*deploy.Application) error) error {
	if err := colony.Abandon(ctx, name, databaseLink{o, colony.Mount}); err != nil {
		return err
	}
	a, err := colony.Open(ctx, name)
	if err != nil {
		return err
	}
	defer a.Close()
	return remove(a)
}

// noteRemoval is for `app ls`.
func (l *listedApp) noteRemoval(ctx context.Context, call daemonCall) error {
	p, err := controller.OpenProcedure(ctx, call, spec.AppDir(l.Name))
	if p != nil && p.Kind == spec.RemoveKind {
		l.State, l.Stuck = "being removed", p.Stuck
	}
	return err
}

func showStuck(w io.Writer, l *listedApp) {
	if l.Stuck != "" {
		fmt.Fprintln(w)
		command.PrintText(w, command.Paint(w, command.Warn, "! "), l.Name+": "+l.Stuck)
		fmt.Fprintln(w, " ", spec.StuckPurgeAdvice(l.Name))
	}
}
