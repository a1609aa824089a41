//go:build linux && !desk

package main

import (
	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/internal/daemon/docker"
	"github.com/honeyant/honeyant/internal/deploy/lifecycle"
	"github.com/honeyant/honeyant/internal/host/memcap"
)

// newStandIn returns the process that spares Docker the wait for a driver that has gone.
func newStandIn(o *options) *cobra.Command {
	return &cobra.Command{
		Use: lifecycle.StandInCommand, Short: "answer Docker while the daemon is stopped; the daemon starts this", Args: cobra.NoArgs, Hidden: true,
		Long:    "Answers a Docker engine, so that it neither waits for the volume driver nor makes local volumes in place of the colony's.\nIt ends with the engine, or when the daemon is back.",
		Example: "  honeyant " + lifecycle.StandInCommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			memcap.ReleaseText()
			return docker.StandIn(cmd.Context(), o.dir, "/run")
		},
	}
}
