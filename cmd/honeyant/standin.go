//go:build linux && !desk

package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/internal/daemon/docker"
	"github.com/honeyant/honeyant/internal/host/memcap"
)

const standInCommand = "docker-stand-in"

// newStandIn returns the process that spares Docker the wait for a driver that has gone.
func newStandIn(o *options) *cobra.Command {
	return &cobra.Command{
		Use: standInCommand, Short: "answer Docker while the daemon is stopped; the daemon starts this", Args: cobra.NoArgs, Hidden: true,
		Long:    "Answers a Docker engine, so that it neither waits for the volume driver nor makes local volumes in place of the colony's.\nIt ends with the engine, or when the daemon is back.",
		Example: "  honeyant " + standInCommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			memcap.ReleaseText()
			return docker.StandIn(cmd.Context(), o.dir, "/run")
		},
	}
}

func startStandIn(ctx context.Context, dir string) error {
	return startApart(ctx, "honeyant-docker-", "answers Docker while the daemon is stopped", "--dir", dir, standInCommand)
}
