//go:build linux && !desk

// This file defines `app job start` and `app job stop`, which switch workers too.

package main

import (
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/deploy"
)

func appJobStart(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "start NAME", Short: "Start an application's jobs and workers, such as those of a copy", Args: cobra.ExactArgs(1),
		Long:    "An application with workers restarts. Runs that were due meanwhile are not made up for.",
		Example: "  honeyant app job start shop-staging",
		RunE:    switchJobs(o, false),
	}
}

func appJobStop(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "stop NAME", Short: "Turn an application's jobs and workers off", Args: cobra.ExactArgs(1),
		Long:    "They stay off through deploys, until honeyant app job start. An application with workers restarts. A job's run that has begun goes on.",
		Example: "  honeyant app job stop shop-staging",
		RunE:    switchJobs(o, true),
	}
}

func switchJobs(o *options, off bool) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		state := "on"
		if off {
			state = "off"
		}
		text := fmt.Sprintf("The jobs and workers of %s are %s", args[0], state)
		return withApp(cmd.Context(), o, args[0], func(a *deploy.Application) error {
			change, err := deploy.SwitchJobs(cmd.Context(), a, off)
			switch {
			case err != nil:
				return err
			case change != nil && !controller.Works(*change):
				return fmt.Errorf("%s does not work after its restart, and its jobs and workers stay %s: %s", args[0], state, controller.Explain(*change))
			}
			return o.done(text + ".")
		})
	}
}

// offWorkers returns those that a release has, but does not run.
func offWorkers(r *spec.ReleaseRecord) (all []spec.WorkerStatus) {
	if !r.Spec.WorkersOff {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(r.Spec.Workers)) {
		why := spec.Problem{Text: "It is off.", Do: "To start it: " + spec.StartJobsCommand(r.App)}
		all = append(all, spec.WorkerStatus{App: r.App, Name: name, State: spec.WorkerOff, Why: why})
	}
	return all
}
