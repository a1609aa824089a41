//go:build linux && !desk

// This file defines `app restart` and `app rollback`. Each is one change, which is undone if its
// health check fails.

package main

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/deploy"
)

// withApp calls use while no other command changes the application.
func withApp(ctx context.Context, o *options, name string, use func(*deploy.Application) error) error {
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
			if !spec.IsAppName(args[0]) {
				return serviceRestart(o).RunE(cmd, args)
			}
			ctx := cmd.Context()
			return withApp(ctx, o, args[0], func(a *deploy.Application) error {
				return tryRelease(ctx, o, a, func() (deploy.Outcome, error) { return a.Restart(ctx) })
			})
		},
	}
}

func appRollback(o *options) *cobra.Command {
	var way deploy.RollbackTarget
	var trial time.Duration
	var moment momentFlags
	c := &cobra.Command{
		Use: "rollback NAME", Short: "Return to an earlier release, with or without its data", Args: cobra.ExactArgs(1),
		Long: "Undoes the live release: its files, command and environment. The result is a new release. A second rollback goes further back, and --to chooses any release.\n\n" +
			"With --data, the application's files and database also return to the moment before the latest release, even if that has failed. The variables stay as they are now. " +
			"Visitors then lose what they have written since, so the command asks first. Snapshots keep those newer data.\n\n" +
			"With --data --at, code, files and database return to any moment that a snapshot or the far copy has. " +
			"The command says how far apart files and database are. Other applications keep their data.",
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
			var how controller.Request
			if given("trial") {
				how = onTrial(trial)
			}
			report := ctx
			if way.Data { // it may finish in spite of Ctrl-C, and must then name the data that it has kept
				report = context.WithoutCancel(ctx)
			}
			return withApp(ctx, o, args[0], func(a *deploy.Application) error {
				way.Databases = databaseLink{o, a.Mount}
				return tryRelease(report, o, a, func() (deploy.Outcome, error) { return a.Rollback(ctx, way, how) })
			})
		},
	}
	c.Flags().IntVar(&way.To, "to", 0, "return to the release with this number")
	c.Flags().IntVar(&way.Before, "before", 0, "undo the release with this number, even if it was already rolled back")
	c.Flags().BoolVar(&way.Data, "data", false, "also restore the application's files and database")
	moment.add(c)
	trialFlag(c.Flags(), &trial, controller.ServiceTrial)
	return c
}
