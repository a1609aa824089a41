//go:build linux && !desk

// This file defines `app publish`. It makes the release that `deploy --publish` would make, without
// needing the deployed directory.

package main

import (
	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/deploy"
)

func appPublish(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "publish NAME PATH...", Short: "Let a static or PHP application serve a file or directory that it hides", Args: cobra.MinimumNArgs(2),
		Long: "Does what honeyant deploy --publish does, without the source directory. PATH is a path in the site, and '' drops the earlier ones. " +
			"See: honeyant help site-options#what-a-site-serves",
		Example: "  honeyant app publish shop downloads\n  honeyant app publish shop ''",
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			return withApp(ctx, o, args[0], func(a *deploy.Application) error {
				next, err := deploy.WithPublished(ctx, a, args[1:])
				if err != nil {
					return err
				}
				showNotices(a)
				return tryRelease(ctx, o, a, func() (deploy.Outcome, error) { return a.Try(ctx, next, controller.Request{}) })
			})
		},
	}
}
