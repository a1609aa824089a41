//go:build linux && !desk

package main

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/lifecycle"
	"github.com/honeyant/honeyant/filesystem/fuse/holder"
	"github.com/honeyant/honeyant/provision/container"
)

// newContainer returns the commands that the image runs.
func newContainer(o *options) *cobra.Command {
	c := &cobra.Command{
		Use: "container", Short: "set this machine up from the environment, and serve; the image runs this", Args: cobra.NoArgs, Hidden: true,
		Long:    "Creates or joins a colony, then runs the daemon and the gateway. `honeyant help containers` lists the variables.",
		Example: "  HONEYANT_MOUNT=/srv/colony honeyant container",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return container.Supervise(cmd.Context(), o.dir, func(ctx context.Context) error { return lifecycle.RunContainer(ctx, o.dir, container.Enter) })
		},
	}
	c.AddCommand(containerPod(o), &cobra.Command{
		Use: "holder", Short: "keep the mounts open while the daemon's container is replaced", Args: cobra.NoArgs,
		Long:    "Runs in a container of its own, with the daemon's volumes and privileges. Give the daemon HONEYANT_HOLDER=yes.",
		Example: "  honeyant container holder",
		RunE: func(cmd *cobra.Command, _ []string) error {
			err := container.Stay(cmd.Context(), o.dir)
			if err != nil {
				return err
			}
			for cmd.Context().Err() == nil {
				if err := lifecycle.Hold(cmd.Context(), o.dir); err != nil && !errors.Is(err, holder.ErrNoDaemon) {
					return err
				}
			}
			return nil
		},
	}, &cobra.Command{
		Use: "health", Short: "exit with 0 if the daemon answers and has its mounts", Args: cobra.NoArgs,
		Long:    "The health check of the Compose file. For the health of the colony, use `honeyant status`.",
		Example: "  honeyant container health",
		RunE:    func(cmd *cobra.Command, _ []string) error { return container.Health(cmd.Context(), o.dir) },
	})
	return c
}

func containerPod(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "pod NAME", Short: "form a colony with the other pods of the DaemonSet, and serve", Args: cobra.ExactArgs(1),
		Long:    "The manifest honeyant.yaml runs this. NAME is this pod's. See: honeyant help kubernetes",
		Example: "  honeyant container pod daemon-x7k2p",
		RunE: func(cmd *cobra.Command, args []string) error {
			return container.Supervise(cmd.Context(), o.dir, func(ctx context.Context) error { return lifecycle.RunPod(ctx, o.dir, args[0]) })
		},
	}
}
