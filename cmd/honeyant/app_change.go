//go:build linux && !desk

// `app restart`, `rollback` and `rm` change what runs. Invariant: only --purge deletes a file.

package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/changes"
	"github.com/honeyant/honeyant/internal/hosting/rollout"
	"github.com/honeyant/honeyant/internal/records/registry"
)

// withApp calls use while no other command changes the application.
func withApp(ctx context.Context, o *options, name string, use func(*rollout.Application) error) error {
	colony, err := openColony(ctx, o)
	if err != nil {
		return err
	}
	a, err := colony.Open(ctx, name)
	if err != nil {
		return err
	}
	defer a.Close()
	return use(a)
}

func appRestart(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "restart NAME|DIR", Short: "Start an application's programs again, or a service", Args: cobra.ExactArgs(1),
		Long:    "Requests to the application wait during the restart. With the directory of a service, this command does the same as honeyant service restart.",
		Example: "  honeyant app restart shop",
		RunE: func(cmd *cobra.Command, args []string) error {
			if !hosting.IsAppName(args[0]) {
				return serviceRestart(o).RunE(cmd, args)
			}
			ctx := cmd.Context()
			return withApp(ctx, o, args[0], func(a *rollout.Application) error {
				return tryRelease(ctx, o, a, func() (rollout.Outcome, error) { return a.Restart(ctx) })
			})
		},
	}
}

func appRollback(o *options) *cobra.Command {
	var way rollout.Way
	var trial time.Duration
	var moment momentFlags
	c := &cobra.Command{
		Use: "rollback NAME", Short: "Return to an earlier release, with or without its data", Args: cobra.ExactArgs(1),
		Long: "Undoes the live release: its files, command and environment. The result is a new release, so a second rollback undoes the first.\n\n" +
			"With --data, the application's files and database also return to the moment before the live release was deployed. " +
			"Visitors then lose what they have written since, but snapshots keep those newer data.\n\n" +
			"With --data --at, code, files and database return to any moment that a snapshot or the far copy has. " +
			"The command says how far apart files and database are, and then asks. Other applications keep their data.",
		Example: "  honeyant app rollback shop\n  honeyant app rollback shop --to 4\n  honeyant app rollback shop --before 5 --data\n" +
			"  honeyant app rollback shop --data --at yesterday\n  honeyant app rollback shop --data --at 5d --far",
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, given := cmd.Context(), cmd.Flags().Changed
			switch {
			case given("to") && given("before"):
				return command.Usagef("give either --to or --before")
			case given("to") && way.To < 1, given("before") && way.Before < 1:
				return command.Usagef("releases count from 1; see: honeyant app ls %s", args[0])
			}
			if err := moment.apply(o, given, &way); err != nil {
				return err
			}
			var how changes.Request
			if given("trial") {
				how = onTrial(trial)
			}
			report := ctx
			if way.Data { // it may finish in spite of Ctrl-C, and must then name the data that it has kept
				report = context.WithoutCancel(ctx)
			}
			return withApp(ctx, o, args[0], func(a *rollout.Application) error {
				way.Databases = databaseLink{o, a.Mount}
				return tryRelease(report, o, a, func() (rollout.Outcome, error) { return a.Rollback(ctx, way, how) })
			})
		},
	}
	c.Flags().IntVar(&way.To, "to", 0, "return to the release with this number")
	c.Flags().IntVar(&way.Before, "before", 0, "undo the release with this number, even if it was already rolled back")
	c.Flags().BoolVar(&way.Data, "data", false, "also restore the application's files and database")
	moment.add(c)
	trialFlag(c.Flags(), &trial, changes.ServiceTrial)
	return c
}

func appRemove(o *options) *cobra.Command {
	var purge, yes bool
	c := &cobra.Command{
		Use: "rm NAME", Short: "Stop an application and keep its data, or remove it for good", Args: cobra.ExactArgs(1),
		Long: "Removes the application's sites and service. Its files, database, environment, releases and jobs stay, and the next deploy starts it again.\n\n" +
			"--purge also deletes all of these and the application's snapshots, and frees the name. The command first lists what it will delete, and asks for confirmation. If the purge is interrupted, repeat the command.",
		Example: "  honeyant app rm shop\n  honeyant app rm shop --purge",
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			colony, err := openColony(ctx, o)
			if err != nil {
				return err
			}
			if purge {
				return purgeApp(ctx, o, colony, args[0], yes)
			}
			if err := colony.AbandonRestore(ctx, args[0], databaseLink{o, colony.Mount}); err != nil {
				return err
			}
			return withApp(ctx, o, args[0], func(a *rollout.Application) error {
				if err := removeApp(context.WithoutCancel(ctx), a); err != nil {
					return err
				}
				return o.done(command.Clean(fmt.Sprintf("%s has stopped. Its data stay in %s. To start it again: honeyant deploy %s --name %[1]s",
					a.App.Name, a.Dir(), hosting.ShellWord(a.App.Source))))
			})
		},
	}
	c.Flags().BoolVar(&purge, "purge", false, "also delete the application's files, database, releases, jobs, variables and snapshots")
	c.Flags().BoolVar(&yes, "yes", false, "with --purge: do not ask")
	return c
}

// removeApp must not stop between the sites and the service, so its caller passes no Ctrl-C on.
func removeApp(ctx context.Context, a *rollout.Application) error {
	if a.IsLive() { // the command that has deployed it may not have seen it work
		_, err := hosting.UpdateApp(ctx, registry.Client{Call: a.Call}, a.App.Name, func(app *hosting.App) { app.Worked = a.Live.Release.Number })
		if err != nil {
			return err
		}
	}
	var names []string
	for _, s := range a.Live.Sites {
		names = append(names, s.Name)
	}
	if len(names) > 0 {
		_, late, err := siteBook{call: a.Call}.remove(ctx, names)
		if err != nil {
			return err
		}
		if len(late) > 0 {
			printWarning("Not confirmed by " + listed(late) + ": a gateway drops the site when it reaches the colony.")
		}
	}
	if a.Live.Service == nil {
		return nil
	}
	_, err := removeService(ctx, a.Call, a.Dir(), a.App.Name)
	return err
}
