//go:build linux && !desk

// This file defines `service rehearse`. One service's failure does not hold up the others.

package main

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/hosting/deploy"
)

func serviceRehearse(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "rehearse [DIR]", Short: "Try a service on the machines that stand by", Args: cobra.MaximumNArgs(1),
		Long: "Moves the service to each stand-by that is untried or has failed, waits until it has answered there for 10 s, and moves it back. " +
			"Each move restarts the service. Without DIR, all services are rehearsed.\n\n" +
			"Exits with 1 if a machine could not run the service.",
		Example: "  honeyant service rehearse /srv/colony/app",
		RunE: func(cmd *cobra.Command, args []string) error {
			all, err := o.servicesToRehearse(cmd.Context(), args)
			if err != nil {
				return err
			}
			for i := range all {
				failure := o.checkMove(cmd.Context(), &all[i].ServiceStatus)
				if failure == nil {
					failure = deploy.Rehearse(cmd.Context(), o.client().Call, &all[i], sayProgress)
				}
				err = errors.Join(err, failure)
				if cmd.Context().Err() != nil {
					return errors.New("interrupted; the service stays where it was last sent. See: honeyant service ls")
				}
			}
			if err != nil {
				return err
			}
			return o.showServices(all, "No service runs that could move.")
		},
	}
}

func (o *options) servicesToRehearse(ctx context.Context, args []string) ([]deploy.ListedService, error) {
	v, err := deploy.SurveyServices(ctx, o.client().Call, "")
	if err != nil {
		return nil, err
	}
	if len(args) == 0 {
		return slices.DeleteFunc(v.All(), func(s deploy.ListedService) bool { return s.Definition != nil && s.Definition.Release.InCopies() }), nil
	}
	named, err := o.servicesToMove(ctx, args)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(v.All(), func(s deploy.ListedService) bool { return s.Inode != named[0].Inode }), nil
}
